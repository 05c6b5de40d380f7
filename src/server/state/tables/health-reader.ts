import type { Check, InstanceWithChecks, ServiceInstance } from "../../../model/index.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";
import {
  filterInstancesWithNodes,
  listServiceInstances,
  matchesNodeMeta,
  type NodeMetaFilter,
  type ServiceQuery,
} from "./catalog-reader.ts";
import { getCheckStatusIndex } from "./checks.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { getNodeChecksIndex } from "./node-index.ts";
import { findNode } from "./nodes.ts";
import { getConnectServiceIndex, getServiceChecksIndex, getServiceIndex } from "./service-index.ts";
import type { StateTables } from "./tables.ts";

const ALL_TABLES = ["nodes", "services", "checks"] as const;

/** Reads health checks. */
export class HealthReader {
  readonly #source: TableReadContext;

  constructor(from: TableReadContext) {
    this.#source = from;
  }

  node(node: string, watch?: WatchSet): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, WATCH_TOPICS.checksOfNode(normalizeNameCase(node)));
    return createResultWithTableIndex(
      getNodeChecksIndex(tables, node),
      tables.indexOf("checks"),
      tables.checks.rows.valuesUnder(buildCompoundKeyPrefix(normalizeNameCase(node))),
    );
  }

  /**
   * Returns a service's checks. If a node metadata filter is set, the result has the service's
   * index, as in Consul.
   */
  checks(
    service: string,
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
  ): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    const checks = tables.checks.by.service.valuesUnder(
      buildCompoundKeyPrefix(normalizeNameCase(service)),
    );
    watchTopics(this.#source, watch, WATCH_TOPICS.checksOfService(normalizeNameCase(service)));
    const index = getServiceChecksIndex(tables, service);
    // Cap the index at the checks table's index, so that registering a service without checks does
    // not advance the result's index.
    if (Object.keys(nodeMeta).length === 0)
      return createResultWithTableIndex(
        Math.min(index, tables.indexOf("checks")),
        tables.indexOf("checks"),
        checks,
      );
    watchTopics(this.#source, watch, WATCH_TOPICS.service(normalizeNameCase(service)));
    return createIndexedResult(index, this.#filterByNodeMeta(checks, nodeMeta));
  }

  /** Returns the checks with this status, or all checks for `any`. */
  state(
    state: string,
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
  ): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    const filtered = Object.keys(nodeMeta).length > 0;
    watchTopics(
      this.#source,
      watch,
      state === "any" ? WATCH_TOPICS.checks : WATCH_TOPICS.checksInState(state),
      ...(filtered ? [WATCH_TOPICS.nodes] : []),
    );
    const checks = listChecksByStatus(tables, state);
    // With a node metadata filter, the result also depends on the nodes table, so that table's
    // index is included below.
    const index = state === "any" ? tables.indexOf("checks") : getCheckStatusIndex(tables, state);
    if (!filtered) return createResultWithTableIndex(index, tables.indexOf("checks"), checks);
    return createResultWithTableIndex(
      Math.max(index, tables.indexOf("nodes")),
      tables.indexOf("checks"),
      this.#filterByNodeMeta(checks, nodeMeta),
    );
  }

  /** Returns a service's instances, each with its node, its service checks and its node checks. */
  serviceNodes(
    query: ServiceQuery,
    watch?: WatchSet,
  ): IndexedResult<readonly InstanceWithChecks[]> {
    const { tables } = this.#source;
    const instances = listServiceInstances(this.#source, query, watch);
    const { service: name, connect } = query;
    const found = filterInstancesWithNodes(tables, instances, query).map(({ service, node }) => ({
      service,
      node,
      checks: listInstanceChecks(tables, service),
    }));
    if (!connect)
      return createIndexedResult(
        getServiceIndex(tables, name, instances.length > 0, ALL_TABLES),
        found,
      );
    return createResultWithTableIndex(
      getConnectServiceIndex(tables, name, ALL_TABLES),
      reportedConnectIndex(tables, name, instances),
      found,
    );
  }

  #filterByNodeMeta(checks: readonly Check[], nodeMeta: NodeMetaFilter): readonly Check[] {
    return checks.filter(({ node }) =>
      matchesNodeMeta(findNode(this.#source.tables, node), nodeMeta),
    );
  }
}

/**
 * Returns the index that Consul reports for a Connect query, which is the highest index among the
 * services of the matching instances. If there are no instances, returns the index used for
 * nonexistent services.
 */
function reportedConnectIndex(
  tables: StateTables,
  name: string,
  instances: readonly ServiceInstance[],
): number {
  if (instances.length === 0) return getServiceIndex(tables, name, false, ALL_TABLES);
  return Math.max(
    ...new Set(instances.map(({ service }) => getServiceIndex(tables, service, true, ALL_TABLES))),
  );
}

function listChecksByStatus({ checks }: StateTables, state: string): readonly Check[] {
  if (state === "any") return checks.rows.valuesUnder("");
  return state === "passing"
    ? checks.rows.valuesUnder("").filter(({ status }) => status === state)
    : checks.by.trouble.valuesUnder(buildCompoundKeyPrefix(state));
}

/** Returns the checks of the instance's node, followed by the instance's service checks. */
export function listInstanceChecks(
  tables: StateTables,
  { node, id }: ServiceInstance,
): readonly Check[] {
  const ofNode = tables.checks.by.instance.valuesUnder(
    buildCompoundKeyPrefix(normalizeNameCase(node), ""),
  );
  const own = tables.checks.by.instance.valuesUnder(
    buildCompoundKeyPrefix(normalizeNameCase(node), normalizeNameCase(id)),
  );
  return ofNode.length === 0 ? own : [...ofNode, ...own];
}
