import type { CatalogNode, ServiceInstance, ServiceWithNode } from "../../../model/index.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { getNodeIndex } from "./node-index.ts";
import { findNode, findNodeById } from "./nodes.ts";
import { getServiceIndex, getServiceInstancesIndex, getServiceListIndex } from "./service-index.ts";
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

  nodes(nodeMeta: NodeMetaFilter, watch?: WatchSet): IndexedResult<readonly CatalogNode[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, WATCH_TOPICS.nodes);
    return createIndexedResult(
      tables.indexOf("nodes"),
      tables.nodes.rows.valuesUnder("").filter((node) => matchesNodeMeta(node, nodeMeta)),
    );
  }

  /** Looks up a node by name. */
  node(name: string, watch?: WatchSet): IndexedResult<CatalogNode | undefined> {
    watchTopics(this.#source, watch, WATCH_TOPICS.node(normalizeNameCase(name)));
    return createIndexedResult(
      this.#source.tables.indexOf("nodes"),
      findNode(this.#source.tables, name),
    );
  }

  /** Maps each service name to the tags of all its instances, in order of first appearance. */
  services(
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
  ): IndexedResult<Readonly<Record<string, readonly string[]>>> {
    const { tables } = this.#source;
    const filtered = Object.keys(nodeMeta).length > 0;
    watchTopics(
      this.#source,
      watch,
      WATCH_TOPICS.serviceNames,
      ...(filtered ? [WATCH_TOPICS.nodes] : []),
    );
    const tags = new Map<string, Set<string>>();
    tables.services.rows.scan("", (_, instance) => {
      if (filtered && !matchesNodeMeta(findNode(tables, instance.node), nodeMeta)) return true;
      const known = tags.get(instance.service) ?? new Set();
      for (const tag of instance.tags ?? []) known.add(tag);
      tags.set(instance.service, known);
      return true;
    });
    const value = Object.fromEntries([...tags].map(([name, set]) => [name, [...set]]));
    const index = filtered
      ? Math.max(getServiceListIndex(tables), tables.indexOf("nodes"))
      : getServiceListIndex(tables);
    return createResultWithTableIndex(
      index,
      filtered ? tables.indexOf("services", "nodes") : tables.indexOf("services"),
      value,
    );
  }

  /**
   * Returns a service's instances, ordered by node and ID. As in Consul, a Connect query reports
   * the index of the requested service itself, so changes to the service's proxies do not advance
   * the index.
   */
  serviceNodes(query: ServiceQuery, watch?: WatchSet): IndexedResult<readonly ServiceWithNode[]> {
    const { tables } = this.#source;
    const { service, connect } = query;
    if (!connect)
      watchTopics(this.#source, watch, WATCH_TOPICS.instances(normalizeNameCase(service)));
    const instances = listServiceInstances(this.#source, query, connect ? watch : undefined);
    const wholeCatalog = ["nodes", "services"] as const;
    const shown = getServiceIndex(tables, service, instances.length > 0, wholeCatalog);
    const index = connect
      ? shown
      : getServiceInstancesIndex(tables, service, instances.length > 0, wholeCatalog);
    return createResultWithTableIndex(
      index,
      shown,
      filterInstancesWithNodes(tables, instances, query),
    );
  }

  /**
   * Returns a node and its services, by node name or ID. An unknown node has index 1, as in Consul.
   */
  nodeServices(
    nameOrId: string,
    watch?: WatchSet,
  ): IndexedResult<
    { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined
  > {
    const { tables } = this.#source;
    const node = findNode(tables, nameOrId) ?? findNodeById(tables, nameOrId);
    watchTopics(
      this.#source,
      watch,
      node === undefined ? WATCH_TOPICS.nodes : WATCH_TOPICS.node(normalizeNameCase(node.node)),
    );
    if (node === undefined) return createIndexedResult(0, undefined);
    const tableNames = ["nodes", "services"] as const;
    const index = getNodeIndex(tables, "node", node.node, tableNames);
    return createResultWithTableIndex(index, tables.indexOf(...tableNames), {
      node,
      services: tables.services.rows.valuesUnder(
        buildCompoundKeyPrefix(normalizeNameCase(node.node)),
      ),
    });
  }
}

/**
 * Returns all instances of the queried service, without applying the query's tag and metadata
 * filters.
 */
export function listServiceInstances(
  source: TableReadContext,
  { service, connect }: ServiceQuery,
  watch: WatchSet | undefined,
): readonly ServiceInstance[] {
  const { tables } = source;
  watchTopics(
    source,
    watch,
    connect
      ? WATCH_TOPICS.connect(normalizeNameCase(service))
      : WATCH_TOPICS.service(normalizeNameCase(service)),
  );
  return (connect ? tables.services.by.connect : tables.services.by.name).valuesUnder(
    buildCompoundKeyPrefix(normalizeNameCase(service)),
  );
}

/** Filters instances by tags and node metadata, and joins them with their nodes. */
export function filterInstancesWithNodes(
  tables: StateTables,
  instances: readonly ServiceInstance[],
  { tags, nodeMeta }: ServiceQuery,
): ServiceWithNode[] {
  const wanted = tags.map(normalizeNameCase);
  const found: ServiceWithNode[] = [];
  for (const service of instances) {
    const node = findNode(tables, service.node);
    const own = (service.tags ?? []).map(normalizeNameCase);
    if (
      node !== undefined &&
      matchesNodeMeta(node, nodeMeta) &&
      wanted.every((tag) => own.includes(tag))
    )
      found.push({ service, node });
  }
  return found;
}

export function matchesNodeMeta(node: CatalogNode | undefined, wanted: NodeMetaFilter): boolean {
  return Object.entries(wanted).every(([key, value]) => node?.meta?.[key] === value);
}
