// As in Consul, a route ignores the parameters that it does not know. The log names them.
import type { Logger } from "../../lib/platform/index.ts";
import { QueryParams } from "./query.ts";
import type { HttpApiRequest } from "./request.ts";
import type { Route, RouteContext } from "./route.ts";

const LOG_WINDOW_MS = 60_000;
/** Several different warnings fit in a window, so that one busy client does not hide the others. */
const MAX_WARNINGS_PER_WINDOW = 10;
const MAX_LOGGED_LENGTH = 100;
/** Parameters that every route takes, or that Consul's clients add to all their requests. */
const GENERAL_PARAMETERS = ["token", "pretty", "ns", "partition", "stale", "consistent", "wait"];

/** The warnings of each agent's current window. */
const windows = new WeakMap<Logger, { readonly startMs: number; readonly logged: Set<string> }>();

/** Logs a warning at a limited rate. `names` must not include values that could be secrets. */
export function logIgnoredParameters(
  { method, path }: Route,
  names: readonly string[],
  { log, platform }: RouteContext,
): void {
  const now = platform.clock.now();
  let window = windows.get(log);
  if (window === undefined || now - window.startMs >= LOG_WINDOW_MS) {
    window = { startMs: now, logged: new Set() };
    windows.set(log, window);
  }
  const parameters = names.join(",").slice(0, MAX_LOGGED_LENGTH);
  const id = `${method} ${path} ${parameters}`;
  if (window.logged.has(id) || window.logged.size >= MAX_WARNINGS_PER_WINDOW) return;
  window.logged.add(id);
  log.warn("Ignored query parameters that this endpoint does not support", {
    method,
    path,
    parameters,
  });
}

/** Returns a function that logs the parameters of a key write that its route does not declare. */
export function createKeyWriteCheck(
  route: Route,
): (call: HttpApiRequest, context: RouteContext) => void {
  const declared = route.parameters.filter((parameter) => parameter.in === "query");
  const known = new Set([...GENERAL_PARAMETERS, ...declared.map(({ name }) => name)]);
  const isUnknown = (name: string): boolean => !known.has(name);
  return ({ query }, context) => {
    if (query === QueryParams.NONE) return;
    if (query.names.some(isUnknown))
      logIgnoredParameters(route, query.names.filter(isUnknown), context);
  };
}
