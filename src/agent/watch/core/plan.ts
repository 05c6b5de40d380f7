import { buildKvUrlPath } from "../../../lib/util/net/kv-url-path.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import { WatchConfigError, type WatchParameters } from "./parameters.ts";
import { WATCH_OUTPUT_SCHEMAS } from "./schemas.ts";
import type { WatchPlan, WatchQuery } from "./types.ts";

type WatchTypeSpec = Pick<WatchPlan, "schema" | "input"> & {
  readonly question: Pick<WatchQuery, "path"> & Partial<WatchQuery>;
};

/** Problems are computed on request and have no index to block on, so their watch polls. */
const PROBLEM_POLL_MS = 5_000;

/** Parameter parsers for each watch type. */
const TYPES: Readonly<Record<string, (params: WatchParameters) => WatchTypeSpec>> = {
  key(params) {
    const query = { stale: params.flag("stale") };
    const key = required(params, "key", "Must specify a single key to watch");
    return {
      schema: WATCH_OUTPUT_SCHEMAS.entry,
      input: { Kind: "key", Name: key.replace(/^\//, "") },
      question: { path: buildKvUrlPath(key), query, mayBeAbsent: true },
    };
  },
  keyprefix(params) {
    const query = { stale: params.flag("stale"), recurse: true };
    const prefix = required(params, "prefix", "Must specify a single prefix to watch");
    return {
      schema: WATCH_OUTPUT_SCHEMAS.entries,
      input: { Kind: "prefix", Name: prefix.replace(/^\//, "") },
      question: { path: buildKvUrlPath(prefix), query, mayBeAbsent: true, subject: { prefix } },
    };
  },
  services: (params) => ({
    schema: WATCH_OUTPUT_SCHEMAS.services,
    question: { path: "/v1/catalog/services", query: parseListParams(params) },
  }),
  nodes: (params) => ({
    schema: WATCH_OUTPUT_SCHEMAS.nodes,
    question: { path: "/v1/catalog/nodes", query: parseListParams(params) },
  }),
  service(params) {
    const common = parseListParams(params);
    const service = params.text("service");
    const tag = params.texts("tag");
    if (service === "") throw new WatchConfigError("Must specify a single service to watch");
    const query = { ...common, passing: params.flag("passingonly") ? "1" : undefined, tag };
    return {
      schema: WATCH_OUTPUT_SCHEMAS.instances,
      input: { Kind: "service", Name: service },
      question: {
        path: `/v1/health/service/${encodeURIComponent(service)}`,
        query,
        subject: { service },
      },
    };
  },
  checks(params) {
    const query = parseListParams(params);
    const service = params.text("service");
    const state = params.text("state");
    if (service !== "" && state !== "")
      throw new WatchConfigError("Cannot specify service and state");
    const path =
      service === ""
        ? `/v1/health/state/${encodeURIComponent(state || "any")}`
        : `/v1/health/checks/${encodeURIComponent(service)}`;
    const question = { path, query, ...(service !== "" && { subject: { service } }) };
    return { schema: WATCH_OUTPUT_SCHEMAS.checks, question };
  },
  event: (params) => ({
    schema: WATCH_OUTPUT_SCHEMAS.events,
    question: { path: "/v1/event/list", query: { name: params.text("name") || undefined } },
  }),
  problems: (params) => ({
    schema: { kind: "any" },
    question: {
      path: "/v1/health/problems",
      query: { service: params.text("service") || undefined },
      blocking: "hash",
      pollMs: PROBLEM_POLL_MS,
    },
  }),
  agent_service: (params) => ({
    schema: WATCH_OUTPUT_SCHEMAS.agentService,
    question: {
      path: `/v1/agent/service/${encodeURIComponent(params.text("service_id"))}`,
      blocking: "hash",
    },
  }),
  connect_roots: () => throwConnectUnsupported(),
  connect_leaf(params) {
    params.text("service");
    return throwConnectUnsupported();
  },
};

/** Consul watch types that are unsupported because they require Connect. */
const CONNECT_TYPES = new Set(["connect_roots", "connect_leaf"]);

/** Parameters shared by all watch types. */
export interface CommonWatchParams {
  readonly type: string;
  readonly datacenter: string;
  readonly token: string;
}

/**
 * Parses the parameters that all watch types share. Throws `WatchConfigError` if they are invalid.
 */
export function parseCommonWatchParams(params: WatchParameters): CommonWatchParams {
  const datacenter = params.text("datacenter");
  const token = params.text("token");
  const type = params.text("type");
  if (type === "") throw new WatchConfigError("Watch type must be specified");
  return { type, datacenter, token };
}

/**
 * Consumes the type-specific parameters and builds a plan. Throws `WatchConfigError`, including for
 * Connect types; use `isConnectWatchType` to detect those first.
 */
export function parseWatchPlan(
  params: WatchParameters,
  { type, datacenter, token }: CommonWatchParams,
): WatchPlan {
  const read = getOwnEntry(TYPES, type);
  if (read === undefined) throw new WatchConfigError(`Unsupported watch type: ${type}`);
  const { question, ...spec } = read(params);
  const { path, query = {}, blocking = "index", mayBeAbsent = false, ...rest } = question;
  return {
    type,
    token,
    ...spec,
    question: {
      path,
      query: { ...query, dc: datacenter || undefined },
      blocking,
      mayBeAbsent,
      ...rest,
    },
  };
}

export function isConnectWatchType(type: string): boolean {
  return CONNECT_TYPES.has(type);
}

/** Throws `WatchConfigError` if any parameters were not consumed. */
export function rejectUnknownWatchParams(params: WatchParameters): void {
  if (params.remaining.length > 0)
    throw new WatchConfigError(`Invalid parameters: [${params.remaining.join(" ")}]`);
}

/** Parses the `stale` and `filter` parameters, which catalog and health watches share. */
function parseListParams(params: WatchParameters): WatchQuery["query"] {
  const stale = params.flag("stale");
  const filter = params.text("filter");
  return filter === "" ? { stale } : { stale, filter };
}

function required(params: WatchParameters, name: string, missingMessage: string): string {
  const value = params.text(name);
  if (value === "") throw new WatchConfigError(missingMessage);
  return value;
}

function throwConnectUnsupported(): never {
  throw new WatchConfigError(
    "Connect is not supported, so its roots and leaf certificates cannot be watched",
  );
}
