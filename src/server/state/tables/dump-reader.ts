import { estimateSizeBySampling } from "../../../lib/util/estimate-size.ts";
import type { CatalogNodeDetails, InstanceWithChecks } from "../../../model/index.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { type PageScan, selectRows } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";
import { matchesNodeMeta, type NodeMetaFilter } from "./catalog-reader.ts";
import { listInstanceChecks } from "./health-reader.ts";
import { buildCompoundKeyPrefix, getAddressPrefix, normalizeNameCase } from "./keys.ts";
import { getNodeIndex } from "./node-index.ts";
import { findNode } from "./nodes.ts";
import { getAllInstancesIndex } from "./service-index.ts";
import type { StateTables } from "./tables.ts";

const ALL_TABLES = ["nodes", "services", "checks"] as const;
const ALL_TOPICS = [WATCH_TOPICS.nodes, WATCH_TOPICS.services, WATCH_TOPICS.checks] as const;

/** Reads across the whole catalog, using the catalog-wide index. */
export class CatalogDumpReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  nodes(watch?: WatchSet, scan?: PageScan): IndexedResult<readonly CatalogNodeDetails[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, ...ALL_TOPICS);
    return createIndexedResult(
      tables.indexOf(...ALL_TABLES),
      selectRows(tables.nodes.rows, "", scan, { select: ({ node }) => dumpNode(tables, node) }),
    );
  }

  /** Returns a node with its services and checks, by name. */
  node(
    name: string,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<CatalogNodeDetails | undefined> {
    const { tables } = this.#source;
    watchTopics(
      this.#source,
      watch,
      WATCH_TOPICS.node(normalizeNameCase(name)),
      WATCH_TOPICS.checksOfNode(normalizeNameCase(name)),
    );
    const index = Math.max(
      getNodeIndex(tables, "node", name, ["nodes", "services"]),
      getNodeIndex(tables, "node-checks", name, ["checks"]),
    );
    const details = dumpNode(tables, name);
    // A large node is read whole, and is split into pages after it has been filtered.
    const isLarge = scan?.isProbe === true && estimateSizeBySampling(details) > scan.remainingBytes;
    if (isLarge) scan.next = "";
    const tableIndex = tables.indexOf(...ALL_TABLES);
    return createResultWithTableIndex(index, tableIndex, isLarge ? undefined : details);
  }

  /**
   * Returns the instances of all services on nodes that match the metadata, ordered by service
   * name, node and ID.
   */
  instances(
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
    scan?: PageScan,
    address?: string,
  ): IndexedResult<readonly InstanceWithChecks[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, WATCH_TOPICS.allInstances);
    const tree = address === undefined ? tables.services.by.name : tables.services.by.address;
    const value = selectRows(tree, getAddressPrefix(address), scan, {
      select: (service) => {
        const node = findNode(tables, service.node);
        return node !== undefined && matchesNodeMeta(node, nodeMeta)
          ? { service, node, checks: listInstanceChecks(tables, service) }
          : undefined;
      },
    });
    const index = getAllInstancesIndex(tables);
    return createResultWithTableIndex(index, tables.indexOf(...ALL_TABLES), value);
  }
}

function dumpNode(tables: StateTables, name: string): CatalogNodeDetails | undefined {
  const node = findNode(tables, name);
  if (node === undefined) return undefined;
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(name));
  return {
    node,
    services: tables.services.rows.valuesUnder(prefix),
    checks: tables.checks.rows.valuesUnder(prefix),
  };
}
