import type { Logger } from "../../lib/platform/index.ts";
import { createBadRequestError } from "./errors.ts";
import { IGNORED_OPTION_LOG_INTERVAL_MS } from "./limits.ts";
import type { HttpApiRequest } from "./request.ts";
import type { Route, RouteContext } from "./route.ts";

/**
 * Query parameters for scopes that Kvorum does not support, such as namespaces, each with the
 * reason to show in the error.
 */
const UNSUPPORTED_SCOPES = Object.entries({
  ns: "Namespaces are a Consul Enterprise feature",
  partition: "Partitions are a Consul Enterprise feature",
  "sameness-group": "Sameness groups are a Consul Enterprise feature",
  peer: "Cluster peering is not supported",
});

/**
 * Query options that a route ignores unless it declares them, as in Consul. Client libraries pass
 * one set of options to every call.
 */
const OPTIONAL_PARAMETERS = ["filter", "node-meta", "merge-central-config"];

const CHECKED_PARAMETERS: ReadonlySet<string> = new Set([
  ...UNSUPPORTED_SCOPES.map(([name]) => name),
  ...OPTIONAL_PARAMETERS,
]);

/** When each server last logged an ignored option. */
const lastLoggedAt = new WeakMap<Logger, number>();

/**
 * Throws an error with code `bad-request` if the request selects a namespace, partition or peer.
 * Logs options that the route ignores, at a limited rate.
 */
export function checkQueryOptions(
  route: Route,
  { query }: HttpApiRequest,
  context: RouteContext,
): void {
  if (!query.hasAny(CHECKED_PARAMETERS)) return;
  // Skip Engine API routes, because they define their own query parameters.
  if (route.path.startsWith("/v1/engine/")) return;
  for (const [name, reason] of UNSUPPORTED_SCOPES) {
    const value = query.get(name);
    const isDefault = value === "default" && (name === "ns" || name === "partition");
    if (value !== "" && !isDefault)
      throw createBadRequestError(`Invalid query parameter: "${name}" - ${reason}`);
  }
  const ignored = OPTIONAL_PARAMETERS.filter(
    (name) =>
      (name === "merge-central-config" ? query.has(name) : query.get(name) !== "") &&
      !route.parameters.some((parameter) => parameter.name === name),
  );
  if (ignored.length > 0) logIgnoredOptions(route, ignored, context);
}

function logIgnoredOptions(
  route: Route,
  names: readonly string[],
  { log, platform }: RouteContext,
): void {
  const now = platform.clock.now();
  const last = lastLoggedAt.get(log);
  if (last !== undefined && now - last < IGNORED_OPTION_LOG_INTERVAL_MS) return;
  lastLoggedAt.set(log, now);
  log.warn("Ignored query parameters that this endpoint does not support", {
    method: route.method,
    path: route.path,
    parameters: names.join(","),
  });
}
