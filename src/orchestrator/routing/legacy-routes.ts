import { memoizeByObject } from "../../lib/util/memoize.ts";
import {
  findCoveringWildcard,
  type IngressProxyConfig,
  type IngressRoute,
  needsEnforcement,
  restrictsAccess,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { hasLeftCluster } from "../plan/index.ts";

/** The lowest `NodeDescription.FeatureLevel` whose proxy knows `IngressRoute.options`. */
const ROUTE_OPTIONS_FEATURE_LEVEL = 2;
/** Bounds the work per route. Paths that differ only later count as equal, which closes more. */
const MAX_COMPARED_SEGMENTS = 8;

/** Lists the IDs of the nodes that are up and know no route options. The result is cached. */
export const listNodesWithoutRouteOptions = memoizeByObject(
  (nodes: WorkloadStateView["nodes"]): readonly string[] => {
    const ids: string[] = [];
    for (const [id, node] of nodes.entries()) {
      if (node.description === undefined || node.status.state === "down" || hasLeftCluster(node))
        continue;
      if ((node.description.FeatureLevel ?? 0) < ROUTE_OPTIONS_FEATURE_LEVEL) ids.push(id);
    }
    return ids;
  },
);

/**
 * Returns the configuration for a proxy that would ignore route options. A route that needs them
 * loses its backend, so it still matches and gets status 503. The result is cached.
 */
export const closeRoutesWithOptions = memoizeByObject(
  ({ routes, passwordFiles: _passwordFiles, ...rest }: IngressProxyConfig): IngressProxyConfig => {
    // Such a proxy compares raw bytes, so `//admin` would pass `/admin` and take a broader route to
    // the same tasks. Those routes are closed too.
    const broader = new Set(routes.flatMap(listBroaderKeys));
    const isClosed = (route: IngressRoute): boolean =>
      needsEnforcement(route.options) ||
      (route.match !== "exact" && broader.has(getKey(route, route.host, listSegments(route))));
    return {
      ...rest,
      routes: routes.map((route) => {
        const { options: _options, backend, ...closed } = route;
        return backend === undefined || isClosed(route) ? closed : { ...closed, backend };
      }),
    };
  },
);

/** Lists the keys of all routes that could cover a restricted route and have its backend. */
function listBroaderKeys(route: IngressRoute): readonly string[] {
  if (!restrictsAccess(route.options)) return [];
  const segments = listSegments(route);
  return [route.host, findCoveringWildcard(route.host) ?? "", ""].flatMap((host) =>
    Array.from({ length: segments.length + 1 }, (_, depth) =>
      getKey(route, host, segments.slice(0, depth)),
    ),
  );
}

function listSegments({ path, match }: IngressRoute): readonly string[] {
  return match === "default" ? [] : (path.match(/[^/]+/g) ?? []).slice(0, MAX_COMPARED_SEGMENTS);
}

function getKey({ backend }: IngressRoute, host: string, segments: readonly string[]): string {
  return `${backend?.id} ${host} ${segments.join("/")}`;
}
