import { createBadRequestError } from "./errors.ts";
import type { HttpApiRequest } from "./request.ts";
import type { Route } from "./route.ts";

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
 * Query parameters that filter a result. A route that does not support them must reject them,
 * because ignoring them would return too many rows.
 */
const FILTERS = ["filter", "node-meta"];

const CHECKED_PARAMETERS: ReadonlySet<string> = new Set([
  ...UNSUPPORTED_SCOPES.map(([name]) => name),
  ...FILTERS,
  "merge-central-config",
]);

/**
 * Throws an error with code `bad-request` if the request selects a namespace, partition or peer,
 * asks for service mesh data, or uses a filter that the route does not support.
 */
export function rejectUnsupportedScope(route: Route, { query }: HttpApiRequest): void {
  if (!query.hasAny(CHECKED_PARAMETERS)) return;
  // Skip Engine API routes, because they define their own query parameters.
  if (route.path.startsWith("/v1/engine/")) return;
  for (const name of FILTERS) {
    if (query.get(name) !== "" && !route.parameters.some((parameter) => parameter.name === name))
      throw createBadRequestError(
        `Invalid query parameter: "${name}" - This endpoint does not support it`,
      );
  }
  if (query.has("merge-central-config"))
    throw createBadRequestError(
      'Invalid query parameter: "merge-central-config" - Kvorum has no service mesh, so config entries have no effect',
    );
  for (const [name, reason] of UNSUPPORTED_SCOPES) {
    const value = query.get(name);
    const isDefault = value === "default" && (name === "ns" || name === "partition");
    if (value !== "" && !isDefault)
      throw createBadRequestError(`Invalid query parameter: "${name}" - ${reason}`);
  }
}
