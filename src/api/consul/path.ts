import type { ByteString } from "../../lib/util/byte-string.ts";
import { unescapeBytes } from "./query.ts";

/** The target of a request line, taken apart. */
export interface Target {
  /** `http://host` of an absolute target, otherwise empty. */
  readonly origin: string;
  /** Percent escapes undone. */
  readonly path: ByteString;
  /** Where the path as it came has `//`, `.` or `..`: the same without them. An escaped slash or dot is part of a name. */
  readonly cleaned: string | undefined;
  /** As it came. */
  readonly query: string;
}

/** `undefined` when it is no path and no URL, or an escape in the path is broken: what Go's net/http refuses. */
export function parseTarget(raw: string): Target | undefined {
  const origin = raw.startsWith("/") ? "" : originOf(raw);
  if (origin === undefined) return undefined;
  const mark = raw.indexOf("?", origin.length);
  const end = mark === -1 ? raw.length : mark;
  const given = raw.slice(origin.length, end);
  const path = unescapeBytes(given, false);
  if (path === undefined) return undefined;
  const clean = cleanPath(given);
  return { origin, path, cleaned: clean === given ? undefined : clean, query: mark === -1 ? "" : raw.slice(mark + 1) };
}

function originOf(raw: string): string | undefined {
  return /^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?]*/.exec(raw)?.[0];
}

/** What Go's `ServeMux` makes of a path: no `//`, `.` or `..`, one slash in front, a slash at the end where there was one. */
export function cleanPath<T extends string>(path: T): T {
  if (path.startsWith("/") && !path.includes("//") && !path.includes("/.")) return path;
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part === "..") parts.pop();
    else parts.push(part);
  }
  const clean = `/${parts.join("/")}`;
  return (path.endsWith("/") && clean !== "/" ? `${clean}/` : clean) as T; // of a byte string one again
}

/** Escapes a path as Go's `URL.EscapedPath`; escapes that are there stay. */
export function escapePath(path: string): string {
  return path.replace(/%(?![0-9A-Fa-f]{2})|[^%A-Za-z0-9\-_.~$&+,/:;=@]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`);
}
