import type { IncomingMessage } from "node:http";
import { markActivity } from "../../lib/util/activity.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { type MaybeAsync, SyncFuture, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { getErrorMessage, isCancellation, KvorumError } from "../../lib/util/errors.ts";
import { handleRoute } from "./access.ts";
import { BLOCKED_ENDPOINT_MESSAGE, type RequestAccessPolicy } from "./access-policy.ts";
import { beginAudit } from "./audit.ts";
import { bufferRequestBody, checkDeclaredBodySize, drainRequestBody } from "./body.ts";
import { MethodNotAllowedError, toErrorResponse } from "./errors.ts";
import { redactErrorTokens, redactUrlTokens } from "./redact.ts";
import { isRefusal } from "./refusals.ts";
import type { HttpApiRequest } from "./request.ts";
import { emptyResponse, type RouteResponse, textResponse } from "./responses/route-response.ts";
import type { Route, RouteContext } from "./route.ts";
import type { HttpEndpoint } from "./table.ts";

/** Runs a request through its endpoint and returns the response. Rejects only on a bug. */
export async function dispatchApiRequest(
  endpoint: HttpEndpoint,
  call: HttpApiRequest,
  request: IncomingMessage,
  context: RouteContext,
  gate: RequestAccessPolicy,
): Promise<RouteResponse> {
  try {
    gate.admit(call.source.remoteAddress);
    if (gate.blocks(call.path)) return textResponse(403, BLOCKED_ENDPOINT_MESSAGE);
    const route = endpoint.byMethod.get(call.method) ?? endpoint.fallback;
    if (route === undefined) return handleUnsupportedMethod(endpoint, call);
    beginAudit(route, call, context);
    if (call.method !== "GET") gate.checkWrite(call.source.remoteAddress);
    if (route.body?.kind === "collect") {
      const limits = route.body.limit(context.config);
      if (checkDeclaredBodySize(request, route.body, limits)) {
        call.source.sendContinue();
        call.body = await bufferRequestBody(request, route.body, limits, call);
        call.bodyReceivedAt = context.platform.clock.now();
      }
    } else if (route.body?.kind === "stream") {
      return await runStreamed(route, call, request, context);
    }
    const handle = (): MaybeAsync<RouteResponse> => handleRoute(route, call, context);
    const response = await toAwaitable(context.writes.runRoute(route.path, call, handle));
    markActivity("route", route.path); // The caller encodes the response next.
    return response;
  } catch (error) {
    return handleRequestError(error, call, context);
  }
}

/**
 * Like `dispatchApiRequest`, for a request whose body is already buffered and within the route's
 * limit. Calls `done` once, synchronously if possible.
 */
export function dispatchBufferedApiRequest(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
  gate: RequestAccessPolicy,
  done: (response: RouteResponse) => void,
): void {
  let response: MaybeAsync<RouteResponse>;
  try {
    response = startBufferedCall(route, call, context, gate);
  } catch (error) {
    response = handleRequestError(error, call, context);
  }
  const fail = (error: unknown): void => done(handleRequestError(error, call, context));
  if (response instanceof SyncFuture) response.on(done, fail);
  else if (response instanceof Promise) void response.then(done, fail);
  else done(response);
}

function startBufferedCall(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
  gate: RequestAccessPolicy,
): MaybeAsync<RouteResponse> {
  gate.admit(call.source.remoteAddress);
  if (gate.blocks(call.path)) return textResponse(403, BLOCKED_ENDPOINT_MESSAGE);
  beginAudit(route, call, context);
  if (call.method !== "GET") gate.checkWrite(call.source.remoteAddress);
  return context.writes.runRoute(route.path, call, () => handleRoute(route, call, context));
}

/**
 * Runs a route that streams its request body. If the route stops reading early, the rest is
 * drained, because the client is still sending.
 */
async function runStreamed(
  route: Route,
  call: HttpApiRequest,
  request: IncomingMessage,
  context: RouteContext,
): Promise<RouteResponse> {
  call.source.sendContinue();
  try {
    return await toAwaitable(handleRoute(route, call, context));
  } finally {
    if (!request.readableEnded) drainRequestBody(request);
  }
}

function handleUnsupportedMethod(endpoint: HttpEndpoint, call: HttpApiRequest): RouteResponse {
  if (call.method === "OPTIONS") return emptyResponse(200, ["Allow", endpoint.allow]);
  return toErrorResponse(new MethodNotAllowedError(call.method, endpoint.allow));
}

/**
 * Logs an error from handling a request or serializing its response, and returns the error
 * response. A client that leaves is no fault of the agent, and is logged at debug level.
 */
export function handleRequestError(
  error: unknown,
  call: HttpApiRequest,
  context: RouteContext,
): RouteResponse {
  crashOnBug(error);
  call.error = error;
  const { request } = call.source;
  const wasUploadCut = request !== undefined && request.errored !== null && !request.complete;
  const level = wasUploadCut || isCancellation(error) ? "debug" : "error";
  if (error instanceof KvorumError) {
    const response = toErrorResponse(error);
    const path = byteStringToUtf8(call.path);
    const fields = {
      method: call.method,
      path: redactUrlTokens(path),
      from: call.source.remoteAddress,
      error: redactErrorTokens(error.message, path),
      ...(response.status === 403 && error.detail && { lacks: error.detail }),
    };
    // The leader logs that the quota is reached. A line for each refusal would flood the log.
    const isServerFault = response.status >= 500 && error.code !== "quota";
    if (isServerFault) context.log[level]("Request error", fields);
    else {
      const isEvidence = level !== "debug" && isRefusal(call, response.status);
      context.log.debug("Request error", fields, { isEvidence });
    }
    return response;
  }
  context.log[level]("Request failed unexpectedly", {
    method: call.method,
    path: redactUrlTokens(call.path),
    error,
  });
  return textResponse(500, getErrorMessage(error));
}

/** Returns the name of a route's latency metric in Consul's format, such as `http.GET.v1.kv._`. */
export function getLatencyMetricName(endpoint: HttpEndpoint, route: Route): string {
  const path = endpoint.subtree ? `${endpoint.pattern}_` : endpoint.pattern;
  return `http.${route.method}${path.replaceAll("/", ".")}`;
}
