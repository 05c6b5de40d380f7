import type { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import { estimateSize } from "../../../lib/util/estimate-size.ts";
import { isUuid } from "../../../lib/util/uuid.ts";
import type {
  CatalogNode,
  LostService,
  ServiceInstance,
  ServiceWithNode,
} from "../../../model/index.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { MIN_LIGHT_ROW_BYTES } from "../limits.ts";
import { collectRows, type PageScan, selectRows } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";
import { buildCompoundKeyPrefix, getAddressPrefix, normalizeNameCase } from "./keys.ts";
import { getNodeIndex } from "./node-index.ts";
import { findNode, findNodeById } from "./nodes.ts";
import { getServiceIndex, getServiceInstancesIndex, getServiceListIndex } from "./service-index.ts";
import { findService } from "./services.ts";
import type { StateTables } from "./tables.ts";

export type NodeMetaFilter = Readonly<Record<string, string>>;

export interface ServiceQuery {
  readonly service: string;
  /**
   * If true, selects the Connect-capable instances for the service (proxies and Connect-native
   * instances) instead of its regular instances.
   */
  readonly connect: boolean;
  /** Selects only instances that have all of these tags, compared case-insensitively. */
  readonly tags: readonly string[];
  /** Metadata that the instance's node must have. */
  readonly nodeMeta: NodeMetaFilter;
}

/** Reads nodes and services from the catalog. */
export class CatalogReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  /** Returns the name of the node with this ID, matched case-insensitively. */
  nameOfNodeId(id: string): string | undefined {
    return this.#source.tables.nodes.by.id.get(normalizeNameCase(id))?.node;
  }

  findLostService(name: string): LostService | undefined {
    return this.#source.tables.lostServices.rows.get(normalizeNameCase(name));
  }

  /** Returns the services whose last instance was removed automatically. */
  listLostServices(): readonly LostService[] {
    return this.#source.tables.lostServices.rows.valuesUnder("");
  }

  nodes(
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
    scan?: PageScan,
    address?: string,
  ): IndexedResult<readonly CatalogNode[]> {
    const { tables } = this.#source;
    const tree = address === undefined ? tables.nodes.rows : tables.nodes.by.address;
    watchTopics(this.#source, watch, WATCH_TOPICS.nodes);
    return createIndexedResult(
      tables.indexOf("nodes"),
      selectRows(tree, getAddressPrefix(address), scan, {
        select: (node) => (matchesNodeMeta(node, nodeMeta) ? node : undefined),
      }),
    );
  }

  /** Looks up a node by name. */
  node(name: string, watch?: WatchSet): IndexedResult<CatalogNode | undefined> {
    watchTopics(this.#source, watch, WATCH_TOPICS.node(normalizeNameCase(name)));
    const index = this.#source.tables.indexOf("nodes");
    return createIndexedResult(index, findNode(this.#source.tables, name));
  }

  /** Maps each service name to the tags of all its instances, in order of first appearance. */
  services(
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<Readonly<Record<string, readonly string[]>>> {
    const { tables } = this.#source;
    const filtered = Object.keys(nodeMeta).length > 0;
    watchTopics(
      this.#source,
      watch,
      WATCH_TOPICS.serviceNames,
      ...(filtered ? [WATCH_TOPICS.nodes] : []),
    );
    // In order of name, a service is on few pages, which leaves little to filter and merge.
    const rows = scan?.isProbe === false ? tables.services.by.name : tables.services.rows;
    const instances = selectRows(rows, "", scan, {
      select: (instance) =>
        !filtered || matchesNodeMeta(findNode(tables, instance.node), nodeMeta)
          ? instance
          : undefined,
      minBytes: 2 * MIN_LIGHT_ROW_BYTES,
      measure: (instance) => estimateSize(instance.tags),
    });
    const tags = new Map<string, Set<string>>();
    for (const instance of instances) {
      const known = tags.get(instance.service) ?? new Set();
      for (const tag of instance.tags ?? []) known.add(tag);
      tags.set(instance.service, known);
    }
    const value = Object.fromEntries([...tags].map(([name, set]) => [name, [...set]]));
    const index = filtered
      ? Math.max(getServiceListIndex(tables), tables.indexOf("nodes"))
      : getServiceListIndex(tables);
    const tableIndex = filtered ? tables.indexOf("services", "nodes") : tables.indexOf("services");
    return createResultWithTableIndex(index, tableIndex, value);
  }

  /**
   * Returns a service's instances, ordered by node and ID. As in Consul, a Connect query reports
   * the index of the requested service itself, so changes to the service's proxies do not advance
   * the index.
   */
  serviceNodes(
    query: ServiceQuery,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<readonly ServiceWithNode[]> {
    const { tables } = this.#source;
    const { service, connect } = query;
    if (!connect)
      watchTopics(this.#source, watch, WATCH_TOPICS.instances(normalizeNameCase(service)));
    const range = findServiceRange(this.#source, query, connect ? watch : undefined);
    const wholeCatalog = ["nodes", "services"] as const;
    const shown = getServiceIndex(tables, service, range.hasInstances, wholeCatalog);
    const index = connect
      ? shown
      : getServiceInstancesIndex(tables, service, range.hasInstances, wholeCatalog);
    return createResultWithTableIndex(
      index,
      shown,
      selectRows(range.tree, range.prefix, scan, { select: createNodeJoin(tables, query) }),
    );
  }

  findNode(name: string): CatalogNode | undefined {
    return findNode(this.#source.tables, name);
  }

  findNodeById(id: string): CatalogNode | undefined {
    return findNodeById(this.#source.tables, id);
  }

  /**
   * Returns the stored names of a service that differ from `name` in case. Returns none if an
   * instance already has exactly this name, because the spelling is then the service's own.
   */
  listOtherSpellings(name: string): readonly string[] {
    const prefix = buildCompoundKeyPrefix(normalizeNameCase(name));
    const spellings = new Set<string>();
    for (const [key, { service }] of this.#source.tables.services.by.name.entries(prefix)) {
      if (!key.startsWith(prefix)) break;
      if (service === name) return [];
      spellings.add(service);
    }
    const lost = this.findLostService(name)?.service;
    return lost === undefined || lost === name ? [...spellings] : [...spellings, lost];
  }

  findNodeByNameOrId(nameOrId: string): CatalogNode | undefined {
    const { tables } = this.#source;
    return findNode(tables, nameOrId) ?? findNodeById(tables, nameOrId);
  }

  /** Returns one instance of the node with this name or ID. Names and IDs ignore case. */
  findInstance(nodeNameOrId: string, id: string): ServiceInstance | undefined {
    const node = this.findNodeByNameOrId(nodeNameOrId);
    return node && findService(this.#source.tables, node.node, id);
  }

  /** Returns a node and its services, by node name or ID. */
  nodeServices(
    nameOrId: string,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<
    { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined
  > {
    const { tables } = this.#source;
    const node = this.findNodeByNameOrId(nameOrId);
    const mayBeUnknownId = node === undefined && isUuid(nameOrId);
    const ownTopic = WATCH_TOPICS.node(normalizeNameCase(node?.node ?? nameOrId));
    watchTopics(this.#source, watch, mayBeUnknownId ? WATCH_TOPICS.nodes : ownTopic);
    if (node === undefined)
      return createIndexedResult(getNodeIndex(tables, "node", nameOrId, []), undefined);
    const tableNames = ["nodes", "services"] as const;
    const index = getNodeIndex(tables, "node", node.node, tableNames);
    return createResultWithTableIndex(index, tables.indexOf(...tableNames), {
      node,
      services: collectRows(
        tables.services.rows,
        buildCompoundKeyPrefix(normalizeNameCase(node.node)),
        scan,
      ),
    });
  }
}

/** The part of an index that holds all instances of one service. */
export interface ServiceRange {
  readonly tree: CowTree<ServiceInstance>;
  readonly prefix: string;
  readonly hasInstances: boolean;
}

/** Locates and watches the instances of the queried service, regardless of tags and metadata. */
export function findServiceRange(
  source: TableReadContext,
  { service, connect }: ServiceQuery,
  watch: WatchSet | undefined,
): ServiceRange {
  const { by } = source.tables.services;
  const name = normalizeNameCase(service);
  watchTopics(source, watch, connect ? WATCH_TOPICS.connect(name) : WATCH_TOPICS.service(name));
  const tree = connect ? by.connect : by.name;
  const prefix = buildCompoundKeyPrefix(name);
  return { tree, prefix, hasInstances: tree.ceiling(prefix)?.startsWith(prefix) === true };
}

/**
 * Returns a function that joins an instance with its node, or returns `undefined` if the instance
 * lacks the query's tags or node metadata.
 */
export function createNodeJoin(
  tables: StateTables,
  { tags, nodeMeta }: ServiceQuery,
): (service: ServiceInstance) => ServiceWithNode | undefined {
  const wanted = tags.map(normalizeNameCase);
  return (service) => {
    const node = findNode(tables, service.node);
    if (node === undefined || !matchesNodeMeta(node, nodeMeta)) return undefined;
    const own = wanted.length === 0 ? [] : (service.tags ?? []).map(normalizeNameCase);
    return wanted.every((tag) => own.includes(tag)) ? { service, node } : undefined;
  };
}

export function matchesNodeMeta(node: CatalogNode | undefined, wanted: NodeMetaFilter): boolean {
  return Object.entries(wanted).every(([key, value]) => node?.meta?.[key] === value);
}
