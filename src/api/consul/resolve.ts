import type { ByteString } from "../../lib/util/byte-string.ts";
import { cleanPath, escapePath, parseRequestTarget } from "./path.ts";
import type { HttpEndpoint, RouteTable } from "./table.ts";

/** The result of resolving a request target. */
export type ResolvedTarget =
  /** An invalid target. Go's server rejects it and closes the connection. */
  | { readonly kind: "malformed" }
  | { readonly kind: "moved"; readonly location: string }
  | {
      readonly kind: "endpoint";
      readonly endpoint: HttpEndpoint;
      readonly path: ByteString;
      readonly rest: ByteString;
      readonly rawQuery: string;
    }
  /** A path outside the API. */
  | { readonly kind: "other"; readonly path: ByteString };

const MALFORMED: ResolvedTarget = { kind: "malformed" };

/**
 * Resolves a request target like Go's `ServeMux`, for both Koa and the fast path.
 *
 * Unlike Consul, this function cleans the path before decoding escapes, and accepts unprintable
 * characters. Consul's behavior makes some stored names impossible to read or delete.
 */
export function resolveRequestTarget(url: string, table: RouteTable): ResolvedTarget {
  const target = parseRequestTarget(url);
  if (target === undefined) return MALFORMED;
  const query = target.query === "" ? "" : `?${target.query}`;
  const found = table.find(target.cleaned ?? target.path);
  // Preserve escaped slashes and dots only in an endpoint's path parameter, such as a KV key.
  const path = found === undefined ? cleanPath(target.path) : target.path;
  if (found?.kind === "slash")
    return { kind: "moved", location: `${escapePath(target.cleaned ?? path)}/${query}` };
  if (target.cleaned !== undefined || path !== target.path)
    return {
      kind: "moved",
      location: `${target.origin}${escapePath(target.cleaned ?? path)}${query}`,
    };
  if (found === undefined) return { kind: "other", path };
  const { endpoint } = found;
  // The cast is safe, because a slice of a byte string is a byte string.
  const rest = (endpoint.subtree ? path.slice(endpoint.pattern.length) : "") as ByteString;
  return { kind: "endpoint", endpoint, path, rest, rawQuery: target.query };
}
