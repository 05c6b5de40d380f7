import type { IngressRoute } from "../../../../model/workload/index.ts";
import type { HttpExchange } from "./exchange.ts";

/** A host and an optional port (RFC 3986 §3.2). */
const AUTHORITY = /^(?:[\w.~!$&'()*+,;=%-]*|\[[\w:.%-]+\])(?::\d*)?$/;
const DOT_SEGMENT = /\/\.\.?(?:\/|$)/;

/** The target of a request. */
export interface RequestTarget {
  readonly authority: string;
  readonly path: string;
  /** The query with its question mark, or an empty string. */
  readonly query: string;
}

/**
 * Returns a request's target, or `undefined` if it is invalid. Dot segments are resolved, so that a
 * task never receives a path outside its route.
 */
export function parseRequestTarget({ url, authority }: HttpExchange): RequestTarget | undefined {
  if (authority === undefined || !AUTHORITY.test(authority)) return undefined;
  const isPath = url.startsWith("/");
  const queryStart = url.indexOf("?");
  const path = queryStart < 0 ? url : url.slice(0, queryStart);
  const query = url.slice(path.length);
  if (isPath && !/[/\\](\.|%2e)/i.test(path)) return { authority, path, query };
  const absolute = isPath ? `http://host${path}` : path;
  if (!/^https?:/i.test(absolute) || !URL.canParse(absolute)) return undefined;
  const { host, pathname } = new URL(absolute);
  return { authority: isPath ? authority : host, path: pathname, query };
}

/**
 * Returns the form in which equivalent paths are equal: repeated slashes are merged, and escapes
 * other than those of `/` and `%` are decoded, to one character per byte.
 */
export function toCanonicalPath(path: string): string {
  if (!/%|\/\//.test(path)) return path;
  return path.replace(/\/{2,}/g, "/").replace(/%([\da-f]{2})/gi, (escaped, hex: string) => {
    const character = String.fromCharCode(Number.parseInt(hex, 16));
    return character === "/" || character === "%" ? escaped.toUpperCase() : character;
  });
}

/**
 * Lists other paths that some servers take a canonical path for. They treat backslashes or escaped
 * slashes as separators, or ignore path parameters and fragments, and then resolve dot segments.
 */
export function listLenientPaths(canonical: string): readonly string[] {
  if (!/%2F|[\\;#]/.test(canonical)) return [];
  const stripParameters = (path: string): string => path.replace(/;[^/]*|#.*/gs, "");
  const split = (path: string): string => path.replace(/%2F|\\/g, "/");
  const stripped = stripParameters(canonical);
  return [split(canonical), stripped, split(stripped), stripParameters(split(canonical))]
    .map((path) => path.replace(/\/{2,}/g, "/"))
    .flatMap((path) => [path, resolveDotSegments(path)]);
}

export function hasDotSegment(path: string): boolean {
  return DOT_SEGMENT.test(path);
}

/** Returns the path to send to a task, and the prefix that was removed from it, if any. */
export function rewritePath(
  { path: matched, match, options }: IngressRoute,
  path: string,
): { readonly path: string; readonly prefix: string } {
  if (options?.RewritePrefix === undefined)
    return { path: options?.RewritePath ?? path, prefix: "" };
  // Count segments, because the request may spell the prefix differently than the route does.
  const segments = path.match(/\/+[^/]*/g) ?? [];
  const count = match === "default" ? 0 : (matched.match(/[^/]+/g)?.length ?? 0);
  const rest = segments.slice(count).join("");
  return {
    path: rest === "" ? options.RewritePrefix : options.RewritePrefix.replace(/\/$/, "") + rest,
    // A prefix that starts with two slashes would make the task's links point to another host.
    prefix: segments.slice(0, count).join("").replace(/\/+/g, "/"),
  };
}

function resolveDotSegments(path: string): string {
  const segments: string[] = [];
  for (const segment of path.split("/").slice(1)) {
    if (segment === "..") segments.pop();
    else if (segment !== ".") segments.push(segment);
  }
  return `/${segments.join("/")}`;
}
