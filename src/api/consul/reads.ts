import { type MaybeAsync, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { durationToMs, requireDuration } from "../../lib/util/duration.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type {
  ConsistencyMode,
  MethodName,
  MethodRequest,
  MethodResponse,
  PagedMethodName,
  ReadMeta,
  ReadOptions,
  WriteOptions,
} from "../../model/index.ts";
import { parseCacheControl } from "./cache-control.ts";
import { createBadRequestError, toErrorResponse } from "./errors.ts";
import { parseInteger, parseUint } from "./numbers.ts";
import type { HttpApiRequest } from "./request.ts";
import { buildQueryMetaHeaders, type RouteResponse } from "./responses/route-response.ts";
import { queryParam, type RouteContext, type RouteParameter } from "./route.ts";

/** Parameters common to all reads: blocking queries and consistency modes. */
export const READ_PARAMETERS: readonly RouteParameter[] = [
  queryParam("dc", "text", "The datacenter to query. Defaults to the agent's datacenter"),
  queryParam("stale", "presence", "Allow any server to respond, possibly with stale data"),
  queryParam("consistent", "presence", "Make the leader confirm its leadership before responding"),
  queryParam(
    "index",
    "integer",
    "Block until the data's index exceeds this value or `wait` elapses",
  ),
  queryParam(
    "wait",
    "duration",
    "Maximum time to block with `index`. Defaults to 5m and is capped at 10m",
  ),
  queryParam(
    "max_stale",
    "duration",
    "Maximum staleness; implies `stale`. If the data is older, the leader serves the read",
  ),
  queryParam("leader", "presence", "Use the default mode even if `discovery_max_stale` is set"),
  queryParam("pretty", "presence", "Indent the JSON response"),
];

/** Parameters of every write. */
export const WRITE_PARAMETERS: readonly RouteParameter[] = [
  queryParam("dc", "text", "The datacenter to write to. Defaults to the agent's datacenter"),
];

/**
 * The query metadata of a failed read: index 1 and no known leader. Consul reports these values on
 * all endpoints except KV.
 */
export const FAILED_READ: ReadMeta = { index: 1, lastContactMs: 0, knownLeader: false };
const NONE = "";

/** Parses the options of a read. Throws `BadRequestError` with Consul's messages. */
export function parseReadOptions(call: HttpApiRequest, context: RouteContext): ReadOptions {
  const { query } = call;
  const consistency = parseConsistency(call, context, maxStale(query.get("max_stale")));
  const waiting = parseWaitOptions(call, context);
  parseCacheControl(call); // Validate the cache options even if the cache is not used.
  return {
    datacenter: getTargetDatacenter(call, context),
    token: call.token,
    consistency: consistency.mode,
    maxStaleMs: consistency.maxStaleMs,
    minIndex: waiting.minIndex,
    maxWaitMs: waiting.maxWaitMs,
    filter: query.get("filter"),
  };
}

export function parseWriteOptions(call: HttpApiRequest, context: RouteContext): WriteOptions {
  return { datacenter: getTargetDatacenter(call, context), token: call.token };
}

/**
 * Validates the consistency and cache options for endpoints that otherwise ignore read options.
 * Throws `BadRequestError`.
 */
export function validateConsistencyParams(call: HttpApiRequest, context: RouteContext): void {
  parseConsistency(call, context, maxStale(call.query.get("max_stale")));
  parseCacheControl(call);
}

/** Parses `index` and `wait` for endpoints without consistency modes. Throws `BadRequestError`. */
export function parseWaitOptions(
  call: HttpApiRequest,
  context: RouteContext,
): Pick<ReadOptions, "minIndex" | "maxWaitMs"> {
  const { query } = call;
  const { config } = context;
  const wait = query.get("wait");
  const maxWaitMs = wait === "" ? 0 : parseDurationParamMs(wait, "Invalid wait time");
  return {
    minIndex: minIndex(query.get("index")),
    maxWaitMs:
      maxWaitMs > 0 ? Math.min(maxWaitMs, config.maxQueryTimeMs) : config.defaultQueryTimeMs,
  };
}

/** Returns the requested datacenter, or an empty string for the local one. */
export function getTargetDatacenter(
  call: HttpApiRequest,
  context: RouteContext,
  fallback = NONE,
): string {
  const datacenter = call.query.get("dc") || fallback;
  return datacenter === context.config.datacenter ? NONE : datacenter;
}

/** Rejects requests that specify a namespace, as Consul's open source edition does. */
export function rejectNamespaceParam(call: HttpApiRequest): void {
  if (call.query.get("ns") !== "")
    throw createBadRequestError(
      'Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature',
    );
  if (call.header("x-consul-namespace") !== "")
    throw createBadRequestError(
      'Invalid header: "X-Consul-Namespace" - Namespaces are a Consul Enterprise feature',
    );
}

/** Calls a method with the request's datacenter and token. */
export function callBackend<M extends MethodName>(
  call: HttpApiRequest,
  context: RouteContext,
  method: M,
  fields: Omit<MethodRequest<M>, "options">,
): MaybeAsync<MethodResponse<M>> {
  const options = parseWriteOptions(call, context);
  return context.backend.call(method, { ...fields, options } as MethodRequest<M>);
}

/** Like `callBackend`, but accepts pages, and cancels the call if the client disconnects. */
export async function callPaged<M extends MethodName>(
  call: HttpApiRequest,
  context: RouteContext,
  method: M,
  fields: Omit<MethodRequest<M>, "options">,
): Promise<MethodResponse<M>> {
  const options = { ...parseWriteOptions(call, context), acceptsPages: true };
  return context.backend.call(method, { ...fields, options } as MethodRequest<M>, call.onGone);
}

/** Sends a read to the backend. A blocking query is canceled if the client disconnects. */
export async function readFromBackend<M extends MethodName>(
  call: HttpApiRequest,
  context: RouteContext,
  method: M,
  request: MethodRequest<M> & { readonly options: ReadOptions },
): Promise<MethodResponse<M>> {
  return toAwaitable(readFromBackendSyncOrAsync(call, context, method, request));
}

/**
 * Like `readFromBackend`, but returns synchronously when the backend can. Used by high-traffic
 * routes.
 */
export function readFromBackendSyncOrAsync<M extends MethodName>(
  call: HttpApiRequest,
  { backend }: RouteContext,
  method: M,
  request: MethodRequest<M> & { readonly options: ReadOptions },
): MaybeAsync<MethodResponse<M>> {
  const onGone = request.options.minIndex > 0 ? call.onGone : undefined;
  return backend.call(method, request, onGone);
}

/**
 * Reads a list that may be large. The response then has `more`, which the caller must pass on to
 * `respondWithList` or read to its end. Sets `acceptsPages` in the request's options, so they must
 * not be used for another read.
 */
export function readListFromBackend<M extends PagedMethodName>(
  call: HttpApiRequest,
  { backend }: RouteContext,
  method: M,
  request: MethodRequest<M> & { readonly options: ReadOptions },
): MaybeAsync<MethodResponse<M>> {
  // Copying the request would cost a tenth of a small cached read.
  (request.options as { acceptsPages?: boolean }).acceptsPages = true;
  return backend.call(method, request, call.onGone);
}

/**
 * Runs a catalog, health, session or query read, and adds the read metadata headers to error
 * responses.
 */
export async function withReadErrorHeaders(
  read: () => Promise<RouteResponse>,
): Promise<RouteResponse> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof KvorumError)
      return toErrorResponse(error, buildQueryMetaHeaders(FAILED_READ));
    throw error;
  }
}

/**
 * Returns the read metadata headers plus `X-Consul-Effective-Consistency`, for catalog, health and
 * query reads.
 */
export function buildConsistencyHeaders(meta: ReadMeta, consistency: ConsistencyMode): string[] {
  return [
    "X-Consul-Effective-Consistency",
    consistency === "default" ? "leader" : consistency,
    ...buildQueryMetaHeaders(meta),
  ];
}

/** Parses the repeatable `node-meta=name:value` parameter. The first value for each name wins. */
export function parseNodeMetaParams(call: HttpApiRequest): Readonly<Record<string, string>> {
  const pairs = call.query.all("node-meta").map((pair): [string, string] => {
    const colon = pair.indexOf(":");
    return colon === -1 ? [pair, ""] : [pair.slice(0, colon), pair.slice(colon + 1)];
  });
  return Object.fromEntries(pairs.reverse());
}

function minIndex(text: string): number {
  if (text === "") return 0;
  const index = parseUint(text);
  if (typeof index === "string") throw new BadRequestError("Invalid index");
  return index > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(index);
}

function parseConsistency(
  call: HttpApiRequest,
  context: RouteContext,
  maxStaleMs: number | undefined,
): { readonly mode: ConsistencyMode; readonly maxStaleMs: number | undefined } {
  const { query } = call;
  const stale = query.has("stale") || maxStaleMs !== undefined;
  const consistent = query.has("consistent");
  if (stale && consistent)
    throw new BadRequestError("Cannot specify ?stale with ?consistent, conflicting semantics.");
  if (consistent && query.has("cached"))
    throw new BadRequestError("Cannot specify ?cached with ?consistent, conflicting semantics.");
  if (consistent) return { mode: "consistent", maxStaleMs: undefined };
  if (stale) return { mode: "stale", maxStaleMs };
  const discovery = context.config.discoveryMaxStaleMs;
  const hasExplicitMode = query.has("leader") || query.has("cached");
  if (
    discovery > 0 &&
    !hasExplicitMode &&
    (call.path.startsWith("/v1/catalog") || call.path.startsWith("/v1/health"))
  )
    return { mode: "stale", maxStaleMs: discovery };
  return { mode: "default", maxStaleMs: undefined };
}

/** Parses `max_stale`. Returns `undefined`, meaning no limit, if it is absent or not positive. */
function maxStale(text: string): number | undefined {
  const ms =
    text === "" ? 0 : parseDurationParamMs(text, `Invalid max_stale value ${quoteGoString(text)}`);
  return ms > 0 ? ms : undefined;
}

export function parseDurationParamMs(text: string, errorMessage: string): number {
  const duration = requireDuration(text, (cause) => new BadRequestError(errorMessage, { cause }));
  return durationToMs(duration);
}

/** Parses the `limit` parameter, the maximum number of rows per page. 0 means unlimited. */
export function parseLimitParam(call: HttpApiRequest): number {
  const text = call.query.get("limit");
  const limit = text === "" ? 0 : parseInteger(text);
  if (typeof limit === "string" || limit < 0)
    throw new BadRequestError(`Invalid "limit": expected a non-negative integer, got "${text}"`);
  return limit;
}
