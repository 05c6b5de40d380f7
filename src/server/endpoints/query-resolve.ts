import { KvorumError } from "../../lib/util/errors.ts";
import type {
  InstanceWithChecks,
  MethodRequest,
  PreparedQuery,
  PreparedQueryResult,
  ResolvedPreparedQuery,
} from "../../model/index.ts";
import type { IndexedResult, PageScan, StateStore, WatchSet } from "../state/index.ts";
import { renderQueryTemplate } from "./query-template.ts";

/**
 * Looks up a query by ID or name and finds its local instances. Returns index 1, as Consul does,
 * because executions never block. Throws an error with code `not-found`.
 */
export function resolveQuery(
  state: StateStore,
  { idOrName, connect }: Pick<MethodRequest<"Query.Resolve">, "idOrName" | "connect">,
  watch?: WatchSet,
  scan?: PageScan,
): IndexedResult<ResolvedPreparedQuery> {
  const stored = state.queries.find(idOrName, watch).value;
  if (stored === undefined) throw createQueryNotFoundError();
  if (stored.id === idOrName && stored.template.type !== "")
    throw new KvorumError("internal", BY_NAME_ONLY);
  const query = stored.template.type === "" ? stored : renderQueryTemplate(stored, idOrName);
  const instances = findInstances(state, { query, connect }, watch, scan);
  return { index: 1, dataIndex: state.catalogIndex, value: { query, instances } };
}

export function createQueryNotFoundError(): KvorumError {
  return new KvorumError("not-found", "Query not found");
}

const BY_NAME_ONLY = "prepared query templates can only be resolved up by name, not by ID";

/** Returns the local results of a query whose template is already rendered. */
export function findQueryResults(
  state: StateStore,
  query: PreparedQuery,
  connect: boolean,
  scan?: PageScan,
): PreparedQueryResult {
  return {
    service: query.service.service,
    instances: findInstances(state, { query, connect }, undefined, scan),
    ttl: query.dns.ttl,
    datacenter: "",
  };
}

/**
 * Returns the instances that match the query's tags and metadata and are not critical (or are
 * passing, with `onlyPassing`).
 */
function findInstances(
  state: StateStore,
  { query: { service }, connect }: { readonly query: PreparedQuery; readonly connect: boolean },
  watch?: WatchSet,
  scan?: PageScan,
): readonly InstanceWithChecks[] {
  const tags = (service.tags ?? []).map(fold);
  const excluded = tags.filter((tag) => tag.startsWith("!")).map((tag) => tag.slice(1));
  const wanted = tags.filter((tag) => !tag.startsWith("!"));
  const ignored = service.ignoreCheckIds ?? [];
  const healthy = ({ checks }: InstanceWithChecks): boolean =>
    checks.every(
      ({ checkId, status }) =>
        ignored.includes(checkId) ||
        (service.onlyPassing ? status === "passing" : status !== "critical"),
    );
  const criteria = {
    service: service.service,
    connect: connect || service.connect,
    tags: wanted,
    nodeMeta: service.nodeMeta ?? {},
  };
  const { value } = state.health.serviceNodes(criteria, watch, scan);
  return value.filter(
    (one) => healthy(one) && hasMeta(one, service.serviceMeta ?? {}) && !hasAnyTag(one, excluded),
  );
}

function hasMeta(
  { service }: InstanceWithChecks,
  wanted: Readonly<Record<string, string>>,
): boolean {
  return Object.entries(wanted).every(([key, value]) => service.meta?.[key] === value);
}

function hasAnyTag({ service }: InstanceWithChecks, tags: readonly string[]): boolean {
  return tags.length > 0 && (service.tags ?? []).some((tag) => tags.includes(fold(tag)));
}

export function fold(name: string): string {
  return name.toLowerCase();
}
