import type { ByteString } from "../../lib/util/byte-string.ts";
import { decodePercentEscapes } from "./query.ts";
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

/** A parsed request target. */
interface RequestTarget {
  /** The `http://host` prefix if the target is an absolute URL, or empty otherwise. */
  readonly origin: string;
  /** The percent-decoded path. */
  readonly path: ByteString;
  /**
   * The normalized path, not yet percent-decoded. It is set only if the original path contained
   * `//`, `.` or `..`. Escaped slashes and dots are left unchanged.
   */
  readonly cleaned: string | undefined;
  /** The raw query string. */
  readonly query: string;
}

/**
 * Parses a request target. Returns `undefined` if Go's net/http would reject it: it is neither a
 * path nor a URL, or has an invalid escape.
 */
export function parseRequestTarget(raw: string): RequestTarget | undefined {
  const origin = raw.startsWith("/") ? "" : parseOrigin(raw);
  if (origin === undefined) return undefined;
  const mark = raw.indexOf("?", origin.length);
  const end = mark === -1 ? raw.length : mark;
  const rawPath = raw.slice(origin.length, end);
  const path = decodePercentEscapes(rawPath, false);
  if (path === undefined) return undefined;
  const clean = cleanPath(rawPath);
  return {
    origin,
    path,
    cleaned: clean === rawPath ? undefined : clean,
    query: mark === -1 ? "" : raw.slice(mark + 1),
  };
}

function parseOrigin(raw: string): string | undefined {
  return /^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?]*/.exec(raw)?.[0];
}

/**
 * Normalizes a path like Go's `ServeMux`: resolves `//`, `.` and `..`, adds a leading slash and
 * preserves a trailing one.
 */
export function cleanPath<T extends string>(path: T): T {
  if (path.startsWith("/") && !path.includes("//") && !path.includes("/.")) return path;
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part === "..") parts.pop();
    else parts.push(part);
  }
  const clean = `/${parts.join("/")}`;
  // The cast is safe, because cleaning a byte string yields a byte string.
  return (path.endsWith("/") && clean !== "/" ? `${clean}/` : clean) as T;
}

/** Escapes a path like Go's `URL.EscapedPath`, preserving existing escapes. */
export function escapePath(path: string): string {
  return path.replace(
    /%(?![0-9A-Fa-f]{2})|[^%A-Za-z0-9\-_.~$&+,/:;=@]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}
