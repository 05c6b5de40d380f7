import type {
  CachedMethod,
  MethodRequest,
  MethodResponse,
  PagedMethodName,
  ReadOptions,
} from "../../model/index.ts";
import { parseCacheControl } from "./cache-control.ts";
import { readListFromBackend } from "./reads.ts";
import type { HttpApiRequest } from "./request.ts";
import { queryParam, type RouteContext, type RouteParameter } from "./route.ts";

/** Parameters of reads that support agent caching. */
export const CACHE_PARAMETERS: readonly RouteParameter[] = [
  queryParam(
    "cached",
    "presence",
    "Allow a response from the agent's cache, which refreshes entries in the background after the first request",
  ),
  {
    name: "Cache-Control",
    in: "header",
    kind: "text",
    description: "Used with `cached`. Supports max-age, must-revalidate and stale-if-error",
  },
];

/** A read result and its cache headers, which are empty if the cache was not used. */
export interface CachedRead<T> {
  readonly read: T;
  readonly source: readonly string[];
}

/**
 * Reads from the agent's cache if the request specifies `cached` and a cache exists, otherwise from
 * the backend, whose response may have `more` (see `readListFromBackend`).
 */
export async function readThroughCache<M extends CachedMethod & PagedMethodName>(
  call: HttpApiRequest,
  context: RouteContext,
  method: M,
  request: MethodRequest<M> & { readonly options: ReadOptions },
): Promise<CachedRead<MethodResponse<M>>> {
  const { cache } = context;
  if (cache === undefined || !call.query.has("cached"))
    return { read: await readListFromBackend(call, context, method, request), source: [] };
  const control = parseCacheControl(call);
  const { response, hit, ageMs } = await cache.get(method, request, control, call.onGone);
  return { read: response, source: buildCacheHeaders(hit, ageMs) };
}

/** Returns the `X-Cache` and `Age` headers for a response served through the cache. */
export function buildCacheHeaders(hit: boolean, ageMs: number): readonly string[] {
  return hit ? ["X-Cache", "HIT", "Age", String(Math.trunc(ageMs / 1000))] : ["X-Cache", "MISS"];
}
