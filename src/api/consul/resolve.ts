import type { ByteString } from "../../lib/util/byte-string.ts";
import { cleanPath, escapePath, parseTarget } from "./path.ts";
import type { Endpoint, RouteTable } from "./table.ts";

/** What a request line leads to, before anything is done for it. */
export type Resolved =
  /** Not to be understood: Go's server refuses it and ends the connection. */
  | { readonly kind: "malformed" }
  | { readonly kind: "moved"; readonly location: string }
  | { readonly kind: "endpoint"; readonly endpoint: Endpoint; readonly path: ByteString; readonly rest: ByteString; readonly rawQuery: string }
  /** No route of the API. */
  | { readonly kind: "other"; readonly path: ByteString };

const MALFORMED: Resolved = { kind: "malformed" };

/**
 * Finds out where a request's target leads, as Go's `ServeMux` does; all handlers begin here. Consul undoes escapes before it cleans the path, and refuses
 * characters that do not print: names with such in them can be stored there, but neither read nor removed.
 */
export function resolve(url: string, table: RouteTable): Resolved {
  const target = parseTarget(url);
  if (target === undefined) return MALFORMED;
  const query = target.query === "" ? "" : `?${target.query}`;
  const found = table.find(target.cleaned ?? target.path);
  // Only names may have escaped slashes and dots, and names are what follows an endpoint.
  const path = found === undefined ? cleanPath(target.path) : target.path;
  if (found?.kind === "slash") return { kind: "moved", location: `${escapePath(target.cleaned ?? path)}/${query}` };
  if (target.cleaned !== undefined || path !== target.path) return { kind: "moved", location: `${target.origin}${escapePath(target.cleaned ?? path)}${query}` };
  if (found === undefined) return { kind: "other", path };
  const { endpoint } = found;
  const rest = (endpoint.subtree ? path.slice(endpoint.pattern.length) : "") as ByteString; // a part of a byte string
  return { kind: "endpoint", endpoint, path, rest, rawQuery: target.query };
}
