import Koa, { type Context } from "koa";
import { ApiWriteQueue, onClientGone } from "../../../lib/platform/index.ts";
import { markActivity } from "../../../lib/util/activity.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { estimateSizeBySampling } from "../../../lib/util/estimate-size.ts";
import { getResource } from "../../../model/index.ts";
import { serveAccessApi } from "./access-review.ts";
import { RequestAudit } from "./audit.ts";
import { admitRequest } from "./authenticate.ts";
import { readBytes } from "./body.ts";
import { convertCustomObjects } from "./custom/conversion.ts";
import { listDeprecationWarnings } from "./custom/resources.ts";
import { deleteCollection, deleteObject, evictPod } from "./delete.ts";
import { findDiscoveryDocument } from "./discovery.ts";
import { explainNotFound } from "./foreign-services.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import { MAX_WARNING_LENGTH, MAX_WARNINGS } from "./limits.ts";
import { isMetricsPath, readMetrics } from "./metrics.ts";
import { isNodeProxyPath, proxyToNode } from "./node-proxy.ts";
import { findOpenApiDocument } from "./openapi.ts";
import { isPodProxyPath, proxyToPod } from "./pod-proxy.ts";
import { listRbacWarnings } from "./rbac-warnings.ts";
import { getObject, listObjects } from "./read.ts";
import { type ApiRequest, parseBoolQueryParam } from "./request.ts";
import { POD_STREAM_SUBRESOURCES } from "./resources.ts";
import { checkWritable, createMethodNotAllowedError, parseRoute } from "./route.ts";
import { ServerMetrics } from "./server-metrics.ts";
import { toFailureStatus } from "./status.ts";
import { servePodStream } from "./streams/pod-streams.ts";
import { upgradeRequests } from "./streams/websocket.ts";
import { WatchServer } from "./watch.ts";
import { createObject, patchObject, replaceObject } from "./write.ts";

/** Returns the response body, or `undefined` if it has streamed the response itself. */
type Handler = (request: ApiRequest) => Promise<object | undefined>;

/** The request handlers, keyed by path type and HTTP method. */
const HANDLERS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ["collection GET", listObjects],
  ["collection POST", createObject],
  ["collection DELETE", deleteCollection],
  ["object DELETE", deleteObject],
  ["finalize PUT", replaceObject],
  ["eviction POST", evictPod],
  ...["object", "status", "scale"].flatMap(
    (path) =>
      [
        [`${path} GET`, getObject],
        [`${path} PUT`, replaceObject],
        [`${path} PATCH`, patchObject],
      ] as const,
  ),
]);
/** Load balancers and probes read these paths without a token. */
const HEALTH_PATH = /^\/(healthz|livez|readyz)(\/ping|\/)?$/;

export function createApp(options: KubernetesApiOptions): Koa {
  const { logger } = options;
  const watches = new WatchServer(logger);
  const metrics = new ServerMetrics();
  const writes = new ApiWriteQueue(options.clock);
  const app = new Koa();
  app.on("error", (error) => logger.debug("Connection failed", { error: getErrorMessage(error) }));
  return app.use(async (http) => {
    const warnings: string[] = [];
    const audit = new RequestAudit(options, http.req, http.path);
    try {
      const body = await handle(http, { options, watches, writes, metrics, warnings, audit });
      markActivity("route", http.path);
      if (body !== undefined) setBody(http, body);
    } catch (error) {
      const status = toFailureStatus(error, logger);
      if (http.headerSent) http.res.destroy();
      http.respond = !http.headerSent;
      http.status = status.code;
      // With this header, client-go retries by itself.
      if (error instanceof KvorumError && status.code === 429) http.set("Retry-After", "1");
      setBody(http, status);
      // Discards the rest of the body, so that the client gets to read the response.
      http.req.resume();
    }
    audit.finish(http.status);
    metrics.countRequest(http);
    if (warnings.length > 0) http.set("Warning", formatWarnings(warnings));
  });
}

/**
 * Sets the response body, encoding an object as JSON. Koa would first compare the object with the
 * global `Response`, which loads Node's fetch implementation and costs several megabytes.
 */
function setBody(http: Context, body: unknown): void {
  if (typeof body === "string" || Buffer.isBuffer(body)) http.body = body;
  else {
    if (!http.type.includes("json")) http.type = "json";
    http.body = `${JSON.stringify(body)}\n`;
  }
}

interface HandlerDeps {
  readonly options: KubernetesApiOptions;
  readonly watches: WatchServer;
  readonly writes: ApiWriteQueue;
  readonly metrics: ServerMetrics;
  readonly audit: RequestAudit;
  readonly warnings: string[];
}

/** Returns the response body, or `undefined` if the handler has streamed the response itself. */
async function handle(
  http: Context,
  { options, watches, writes, metrics, warnings, audit }: HandlerDeps,
): Promise<unknown> {
  const { method, path } = http;
  if (method === "GET" && HEALTH_PATH.test(path)) return "ok";
  const query = new URLSearchParams(http.querystring);
  const admitted = await admitRequest(options, http, query);
  const { client } = admitted;
  client.onWarning = (message) => warnings.push(message);
  markActivity("route", path);
  // Only the streams of pods and watches can be upgraded, because Node may not parse the body.
  // `parseRoute` refuses every other path that is served before the handlers, except for tokens.
  const isUpgrade = upgradeRequests.has(http.req);
  if (isUpgrade && parseRoute(path, options.getLocalRows()).subresource === "token")
    throw createMethodNotAllowedError();
  const review = await serveAccessApi(http, options, admitted);
  if (review !== undefined) return review;
  if (path === "/metrics") return metrics.serve(http, client, watches.openWatches);
  if (isNodeProxyPath(path)) return proxyToNode(http, client);
  if (isPodProxyPath(path)) return proxyToPod(http, client, options);
  const rows = options.getLocalRows();
  const document = findDiscoveryDocument(http, rows) ?? (await findOpenApiDocument(http, rows));
  if (document !== undefined) {
    if (method !== "GET") throw createMethodNotAllowedError();
    return document;
  }
  if (isMetricsPath(path)) return readMetrics({ http, query, client, clock: options.clock });
  const route = parseRoute(path, rows);
  checkWritable(route, method);
  warnings.push(...listDeprecationWarnings(route.resource));
  convertCustomObjects(client, route, options.clock);
  const { clock, random, getLocalRows } = options;
  const request = { ...route, http, query, client, warnings, audit, clock, random, getLocalRows };
  const stream = POD_STREAM_SUBRESOURCES.find((name) => name === route.subresource);
  if (stream !== undefined) return servePodStream(options, request, stream);
  if (method === "GET" && parseBoolQueryParam(query, "watch")) return watches.serve(request);
  const pathKind = route.subresource ?? (route.target.name === "" ? "collection" : "object");
  const handler = HANDLERS.get(`${pathKind} ${method}`);
  if (handler === undefined || isUpgrade) throw createMethodNotAllowedError();
  try {
    const result = await (method === "GET"
      ? handler(request)
      : queueWrite(writes, request, handler));
    if (method !== "GET" && route.target.kind === "ClusterRoleBinding")
      warnings.push(...listRbacWarnings(options.authority, result));
    return result;
  } catch (error) {
    throw await explainNotFound(client, route.target, error);
  }
}

/**
 * Runs a write in its turn among those of its kind, so that a slow webhook or a flood of other
 * objects does not delay the renewal of a lease.
 */
async function queueWrite(
  writes: ApiWriteQueue,
  request: ApiRequest,
  handler: Handler,
): Promise<object | undefined> {
  const { http, client, target, getLocalRows } = request;
  const body = await readBytes(http);
  const stored = getResource(getLocalRows(), target.kind, target.namespace, target.name);
  const queued = {
    caller: client.token,
    kind: `${http.method} ${target.kind}`,
    bytes: Math.max(body.length, estimateSizeBySampling(stored)),
    onCancel: (cancel: () => void) => onClientGone(http.res, cancel),
  };
  return writes.run(queued, () => handler(request));
}

function formatWarnings(warnings: readonly string[]): string[] {
  return [...new Set(warnings)].slice(0, MAX_WARNINGS).map((warning) => {
    const printable = warning.slice(0, MAX_WARNING_LENGTH).replace(/[^ -~]/g, "?");
    return `299 - ${JSON.stringify(printable)}`;
  });
}
