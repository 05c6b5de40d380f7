import type { IncomingMessage } from "node:http";
import { passBugs } from "../../lib/util/assert.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { CancelledError, KvorumError, messageOf } from "../../lib/util/errors.ts";
import { Later, promised, type Soon } from "../../lib/util/later.ts";
import { handle } from "./access.ts";
import { type Answer, emptyAnswer, plainAnswer } from "./answer.ts";
import { collectBody, drain, expectBody } from "./body.ts";
import type { Call } from "./call.ts";
import { errorAnswer, MethodNotAllowedError } from "./errors.ts";
import type { Gate } from "./gate.ts";
import { errorWithoutTokens, withoutTokens } from "./hidden.ts";
import type { Route, RouteContext } from "./route.ts";
import type { Endpoint } from "./table.ts";

/** Takes a call through its endpoint to an answer. Resolves always, unless Kvorum itself is at fault. */
export async function runCall(endpoint: Endpoint, call: Call, request: IncomingMessage, context: RouteContext, gate: Gate): Promise<Answer> {
  try {
    gate.admit(call.source.remoteAddress);
    if (gate.blocks(call.path)) return plainAnswer(403, "Endpoint is blocked by agent configuration");
    const route = endpoint.byMethod.get(call.method) ?? endpoint.otherwise;
    if (route === undefined) return withoutRoute(endpoint, call);
    if (call.method !== "GET") gate.checkWrite(call.source.remoteAddress);
    if (route.body.kind === "collect") {
      const limits = route.body.limit(context.config);
      if (expectBody(request, route.body, limits)) {
        call.source.invite();
        call.body = await collectBody(request, route.body, limits);
      }
    } else if (route.body.kind === "stream") {
      return await runStreamed(route, call, request, context);
    }
    return await promised(handle(route, call, context));
  } catch (error) {
    return failed(error, call, context);
  }
}

/** The same for a call whose body, if it has one, is there already, and no longer than its route takes. Calls `done` once, in this call when it can. */
export function runCollected(route: Route, call: Call, context: RouteContext, gate: Gate, done: (answer: Answer) => void): void {
  let answer: Soon<Answer>;
  try {
    answer = startCollected(route, call, context, gate);
  } catch (error) {
    answer = failed(error, call, context);
  }
  const fail = (error: unknown): void => done(failed(error, call, context));
  if (answer instanceof Later) answer.on(done, fail);
  else if (answer instanceof Promise) void answer.then(done, fail);
  else done(answer);
}

function startCollected(route: Route, call: Call, context: RouteContext, gate: Gate): Soon<Answer> {
  gate.admit(call.source.remoteAddress);
  if (gate.blocks(call.path)) return plainAnswer(403, "Endpoint is blocked by agent configuration");
  if (call.method !== "GET") gate.checkWrite(call.source.remoteAddress);
  return handle(route, call, context);
}

/** A route that stops reading in the middle, for a body that is no good, leaves the rest to be drained: its client is still sending. */
async function runStreamed(route: Route, call: Call, request: IncomingMessage, context: RouteContext): Promise<Answer> {
  call.source.invite();
  try {
    return await promised(handle(route, call, context));
  } finally {
    if (!request.readableEnded) drain(request);
  }
}

function withoutRoute(endpoint: Endpoint, call: Call): Answer {
  if (call.method === "OPTIONS") return emptyAnswer(200, ["Allow", endpoint.allow]);
  return errorAnswer(new MethodNotAllowedError(call.method, endpoint.allow));
}

/** What a call is answered that failed, be it in its endpoint or when its answer was written. */
export function failed(error: unknown, call: Call, context: RouteContext): Answer {
  passBugs(error);
  if (error instanceof KvorumError) {
    const answer = errorAnswer(error);
    const path = byteStringToUtf8(call.path);
    const fields = { method: call.method, path: withoutTokens(path), error: errorWithoutTokens(error.message, path) };
    if (answer.status >= 500 && !(error instanceof CancelledError)) context.log.error("Request error", fields);
    else context.log.debug("Request error", fields);
    return answer;
  }
  context.log.error("Request failed unexpectedly", { method: call.method, path: withoutTokens(call.path), error: messageOf(error) });
  return plainAnswer(500, messageOf(error));
}

/** The name of an endpoint's timer, as in Consul: `http.GET.v1.kv._`. */
export function timerName(endpoint: Endpoint, route: Route): string {
  const path = endpoint.subtree ? `${endpoint.pattern}_` : endpoint.pattern;
  return `http.${route.method}${path.replaceAll("/", ".")}`;
}
