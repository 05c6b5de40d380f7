import type {
  Check,
  InstanceWithChecks,
  MaintenanceDecision,
  ServiceInstance,
} from "../../../model/index.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { collectRows, type PageScan, selectRows } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";
import {
  createNodeJoin,
  findServiceRange,
  matchesNodeMeta,
  type NodeMetaFilter,
  type ServiceQuery,
  type ServiceRange,
} from "./catalog-reader.ts";
import { findCheck, getCheckStatusIndex } from "./checks.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { toMaintenanceCheck } from "./maintenance.ts";
import { getNodeChecksIndex } from "./node-index.ts";
import { findNode } from "./nodes.ts";
import {
  getConnectServiceIndex,
  getServiceChecksIndex,
  getServiceExtinctionIndex,
  getServiceIndex,
} from "./service-index.ts";
import type { StateTables } from "./tables.ts";

const ALL_TABLES = ["nodes", "services", "checks"] as const;

/** Reads health checks. */
export class HealthReader {
  readonly #source: TableReadContext;

  constructor(from: TableReadContext) {
    this.#source = from;
  }

  /** Returns one check of a node. Names and IDs ignore case. */
  findCheck(node: string, checkId: string): Check | undefined {
    return findCheck(this.#source.tables, node, checkId);
  }

  /** Returns the checks of an instance's node, followed by its own. */
  listInstanceChecks(instance: ServiceInstance): readonly Check[] {
    return listInstanceChecks(this.#source.tables, instance);
  }

  /** Lists the active maintenance of the nodes and instances that are not in the catalog. */
  listAbsentMaintenance(): readonly MaintenanceDecision[] {
    return this.#source.tables.maintenance.by.absent.valuesUnder("");
  }

  node(node: string, watch?: WatchSet, scan?: PageScan): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    watchTopics(this.#source, watch, WATCH_TOPICS.checksOfNode(normalizeNameCase(node)));
    return createResultWithTableIndex(
      getNodeChecksIndex(tables, node),
      tables.indexOf("checks"),
      collectRows(tables.checks.rows, buildCompoundKeyPrefix(normalizeNameCase(node)), scan),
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
    scan?: PageScan,
  ): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    const prefix = buildCompoundKeyPrefix(normalizeNameCase(service));
    const checks = collectRows(tables.checks.by.service, prefix, scan);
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
    // The node of a renamed instance's check no longer advances this service's index.
    const indexWithNodes = checks.reduce(
      (highest, { node }) => Math.max(highest, findNode(tables, node)?.modifyIndex ?? 0),
      index,
    );
    const topic = WATCH_TOPICS.service(normalizeNameCase(service));
    watchTopics(this.#source, watch, topic, WATCH_TOPICS.nodes);
    return createIndexedResult(indexWithNodes, this.#filterByNodeMeta(checks, nodeMeta));
  }

  /** Returns the checks with this status, or all checks for `any`. */
  state(
    state: string,
    nodeMeta: NodeMetaFilter,
    watch?: WatchSet,
    scan?: PageScan,
    includesAbsent = false,
  ): IndexedResult<readonly Check[]> {
    const { tables } = this.#source;
    const filtered = Object.keys(nodeMeta).length > 0;
    const topic = state === "any" ? WATCH_TOPICS.checks : WATCH_TOPICS.checksInState(state);
    watchTopics(this.#source, watch, topic, ...(filtered ? [WATCH_TOPICS.nodes] : []));
    const stored = listChecksByStatus(tables, state, scan);
    const addsAbsent =
      includesAbsent && (state === "critical" || state === "any") && (scan?.from ?? "") === "";
    const checks = addsAbsent
      ? [...this.listAbsentMaintenance().map(toAbsentCheck), ...stored]
      : stored;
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
    scan?: PageScan,
  ): IndexedResult<readonly InstanceWithChecks[]> {
    const { tables } = this.#source;
    const range = findServiceRange(this.#source, query, watch);
    const { service: name, connect } = query;
    const joinNode = createNodeJoin(tables, query);
    const found = selectRows(range.tree, range.prefix, scan, {
      select: (service) => {
        const node = joinNode(service)?.node;
        return node && { service, node, checks: listInstanceChecks(tables, service) };
      },
    });
    if (!connect) {
      const index = getServiceIndex(tables, name, range.hasInstances, ALL_TABLES);
      if (range.hasInstances) return createIndexedResult(index, found);
      return createResultWithTableIndex(getServiceExtinctionIndex(tables), index, found);
    }
    return createResultWithTableIndex(
      getConnectServiceIndex(tables, name, ALL_TABLES),
      // Only the first page of a list reports an index.
      scan !== undefined && scan.from !== "" ? 0 : reportedConnectIndex(tables, name, range),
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
  { tree, prefix, hasInstances }: ServiceRange,
): number {
  if (!hasInstances) return getServiceIndex(tables, name, false, ALL_TABLES);
  let index = 0;
  for (const service of new Set(tree.valuesUnder(prefix).map((instance) => instance.service)))
    index = Math.max(index, getServiceIndex(tables, service, true, ALL_TABLES));
  return index;
}

function toAbsentCheck(decision: MaintenanceDecision): Check {
  const target = decision.serviceId === "" ? "node" : "instance";
  return {
    ...toMaintenanceCheck(decision),
    output: `The ${target} is absent. This mode applies when it returns.`,
    createIndex: decision.index,
    modifyIndex: decision.index,
  };
}

function listChecksByStatus(
  { checks }: StateTables,
  state: string,
  scan: PageScan | undefined,
): readonly Check[] {
  if (state === "any") return collectRows(checks.rows, "", scan);
  return state === "passing"
    ? collectRows(checks.rows, "", scan).filter(({ status }) => status === state)
    : collectRows(checks.by.trouble, buildCompoundKeyPrefix(state), scan);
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
