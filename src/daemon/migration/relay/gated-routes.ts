import {
  createRouteCaller,
  type HttpApiRequest,
  type InternalRequest,
  type Route,
  type RouteContext,
  type RouteResponse,
} from "../../../api/consul/index.ts";
import { Deadline } from "../../../lib/platform/index.ts";
import { toAwaitable } from "../../../lib/util/async/maybe-async.ts";
import { tryParseDurationMs } from "../../../lib/util/duration.ts";
import { JsonSyntaxError, parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { CancelledError } from "../../../lib/util/errors.ts";
import { asJsonObject, isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { RPC_TIMEOUT_MS } from "../../../model/index.ts";
import type { RequestGate } from "../cutover/gate.ts";
import { FOR_CONSUL_HEADER, MISDIRECTED_STATUS } from "./consul-servers.ts";
import { toAbortSignal } from "./gated-backend.ts";
import { COPY_TIMEOUT_MS, DEFAULT_WAIT_MS } from "./limits.ts";
import { readBody, type StoreApi } from "./store-api.ts";

/** The routes that a Consul client passes to its servers. All others run on the agent. */
const STORE_ROUTES = [
  /^\/v1\/(kv|txn|session|catalog|query|status|coordinate|acl|config|snapshot)(\/|$)/,
  /^\/v1\/(connect|discovery-chain|event\/fire|internal\/(acl|ui\/(nodes?|services)))(\/|$)/,
  /^\/v1\/(health\/\w+\/|operator\/(?!kvorum))/,
  // Consul responds with 404, from which a watch learns that it cannot check its permissions.
  /^\/v1\/changes\/access$/,
];

export interface GatedRoutesOptions {
  readonly gate: RequestGate;
  readonly consul: StoreApi;
  readonly getDefaultToken: () => string;
}

/** Returns the agent's routes, of which those of the store pass through the gate. */
export function createGatedRoutes(
  context: RouteContext,
  { gate, consul, getDefaultToken }: GatedRoutesOptions,
): readonly Route[] {
  const { clock } = context.platform;
  const { nodeName } = context.config;
  const stores = { consul, kvorum: { send: createRouteCaller(context) } };
  const describe = (call: HttpApiRequest, signal: AbortSignal, elapsedMs = 0): InternalRequest => ({
    method: call.method,
    url: rewriteUrl(call, nodeName, elapsedMs),
    token: call.token || getDefaultToken(),
    headers: {
      "cache-control": call.header("cache-control"),
      "x-forwarded-for": call.header("x-forwarded-for") || (call.source.remoteAddress ?? ""),
    },
    signal,
  });

  const read = (call: HttpApiRequest): Promise<RouteResponse> => {
    const startedAt = clock.now();
    return gate.run({
      kind: call.query.has("stale") ? "lookup" : "read",
      signal: toAbortSignal(call.onGone),
      async send(store, signal) {
        const response = await stores[store].send(describe(call, signal, clock.now() - startedAt));
        if (!signal.aborted) return response;
        // An interrupted route may respond with an error, or with a stream that will break.
        const { body } = response;
        if (typeof body === "object" && "next" in body) body[Symbol.dispose]();
        throw new CancelledError();
      },
    });
  };

  const write = (route: Route, call: HttpApiRequest, own: RouteContext): Promise<RouteResponse> =>
    gate.run({
      kind: "write",
      signal: toAbortSignal(call.onGone),
      async send(store, signal) {
        if (store === "kvorum") return toAwaitable(route.handle(call, own));
        const isStream = route.body?.kind === "stream";
        using deadline = new Deadline(clock, isStream ? COPY_TIMEOUT_MS : RPC_TIMEOUT_MS, signal);
        const isSession = route.path === "/v1/session/create";
        const buffered = isSession ? addSessionNode(call.body, nodeName) : call.body;
        const body = isStream ? call.stream : buffered;
        const response = await consul.send({ ...describe(call, deadline.signal), body });
        return { ...response, body: await readBody(response) };
      },
    });

  return context.routes.map((route): Route => {
    if (!STORE_ROUTES.some((pattern) => pattern.test(route.path))) return route;
    return {
      ...route,
      // A relayed response may be a stream.
      allowsFastPath: false,
      async handle(call, own) {
        if (call.header(FOR_CONSUL_HEADER))
          return {
            status: MISDIRECTED_STATUS,
            contentType: "",
            headers: [],
            json: false,
            body: "",
          };
        return call.method === "GET" ? read(call) : write(route, call, own);
      },
    };
  });
}

/** Resolves `near=_agent`, and shortens a blocking query by the time that it has already taken. */
function rewriteUrl(
  { source, query }: HttpApiRequest,
  nodeName: string,
  elapsedMs: number,
): string {
  // Of two parameters with the same name, the first applies.
  let overrides = query.get("near") === "_agent" ? `near=${encodeURIComponent(nodeName)}&` : "";
  const waitMs = tryParseDurationMs(query.get("wait") || "0");
  if (query.has("index") && waitMs !== undefined && elapsedMs >= 1)
    overrides += `wait=${Math.max(1, Math.ceil((waitMs || DEFAULT_WAIT_MS) - elapsedMs))}ms&`;
  // The raw URL still has a flag such as `recurse=false`, which Consul would take for true.
  return source.url.replace(/\?.*/s, () => `?${overrides}${query.encode()}`);
}

/** Makes this agent the default node of a session, which would otherwise be Consul's server. */
function addSessionNode(body: Buffer, nodeName: string): Buffer {
  try {
    const session = body.length === 0 ? null : parseJson(body.toString());
    if (session !== null && !isJsonObject(session)) return body;
    // Consul ignores the case of field names, and the last occurrence applies.
    const fields = Object.entries(asJsonObject(session)).filter(([, value]) => value !== null);
    return Buffer.from(writeJson({ Node: nodeName, ...Object.fromEntries(fields) }));
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
    return body; // Consul reports the error.
  }
}
