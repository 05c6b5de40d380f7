import type { CatalogNodeDetails, InstanceWithChecks } from "../../../model/index.ts";
import { type Indexed, indexed, indexedWithTableIndex } from "../indexed.ts";
import { type ReadSource, TOPIC, watchTopics } from "../read-source.ts";
import type { WatchSet } from "../watch.ts";
import { matchesNodeMeta, type NodeMetaFilter } from "./catalog-reader.ts";
import { listInstanceChecks } from "./health-reader.ts";
import { compoundKeyPrefix, foldName } from "./keys.ts";
import { getNodeIndex } from "./node-index.ts";
import { findNode } from "./nodes.ts";
import { getAllInstancesIndex } from "./service-index.ts";
import type { Tables } from "./tables.ts";

const ALL_TABLES = ["nodes", "services", "checks"] as const;
const ALL_TOPICS = [TOPIC.nodes, TOPIC.services, TOPIC.checks] as const;

/** Reads across the whole catalog, using the catalog-wide index. */
export class CatalogDumpReader {
  readonly #source: ReadSource;

  constructor(source: ReadSource) {
    this.#source = source;
  }

  nodes(watch?: WatchSet): Indexed<readonly CatalogNodeDetails[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, ...ALL_TOPICS);
    return indexed(
      tables.indexOf(...ALL_TABLES),
      tables.nodes.rows.valuesUnder("").flatMap((node) => dumpNode(tables, node.node) ?? []),
    );
  }

  /** Returns a node with its services and checks, by name. */
  node(name: string, watch?: WatchSet): Indexed<CatalogNodeDetails | undefined> {
    const { tables } = this.#source;
    watchTopics(
      this.#source,
      watch,
      TOPIC.node(foldName(name)),
      TOPIC.checksOfNode(foldName(name)),
    );
    const index = Math.max(
      getNodeIndex(tables, "node", name, ["nodes", "services"]),
      getNodeIndex(tables, "node-checks", name, ["checks"]),
    );
    return indexedWithTableIndex(index, tables.indexOf(...ALL_TABLES), dumpNode(tables, name));
  }

  /**
   * Returns the instances of all services on nodes that match the metadata, ordered by service
   * name, node and ID.
   */
  instances(nodeMeta: NodeMetaFilter, watch?: WatchSet): Indexed<readonly InstanceWithChecks[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, TOPIC.allInstances);
    const value: InstanceWithChecks[] = [];
    tables.services.by.name.scan("", (_, service) => {
      const node = findNode(tables, service.node);
      if (node !== undefined && matchesNodeMeta(node, nodeMeta))
        value.push({ service, node, checks: listInstanceChecks(tables, service) });
      return true;
    });
    return indexedWithTableIndex(
      getAllInstancesIndex(tables),
      tables.indexOf(...ALL_TABLES),
      value,
    );
  }
}

function dumpNode(tables: Tables, name: string): CatalogNodeDetails | undefined {
  const node = findNode(tables, name);
  if (node === undefined) return undefined;
  const prefix = compoundKeyPrefix(foldName(name));
  return {
    node,
    services: tables.services.rows.valuesUnder(prefix),
    checks: tables.checks.rows.valuesUnder(prefix),
  };
}
