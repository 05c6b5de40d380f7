import { parseByteSize } from "../../../lib/util/byte-size.ts";
import { parseSubnet } from "../../../lib/util/net/subnet.ts";
import type { Explanation } from "../../explanations.ts";
import { encodeReason, type StoredCode } from "../../stored-explanations.ts";
import { type ParsedLabel, parseWord } from "../common.ts";

const BACKEND_PROTOCOLS = ["http", "https", "h2c", "h2"] as const;
/** `h2c` is HTTP/2 without TLS, and `h2` is HTTP/2 with TLS. */
export type BackendProtocol = (typeof BACKEND_PROTOCOLS)[number];

/** How the ingress proxy treats the requests that match a rule. */
export interface RouteOptions {
  /** Why the rule serves nothing. It still matches, so that no broader rule gets its requests. */
  readonly Closed?: string;
  readonly ClosedCode?: StoredCode;
  /** The networks that clients must be in. */
  readonly Allow?: readonly string[];
  /** The networks that clients must not be in. */
  readonly Deny?: readonly string[];
  /** If absent, the cluster decides. */
  readonly RedirectToHttps?: boolean;
  readonly BasicAuth?: BasicAuthOptions;
  readonly MaxBodyBytes?: number;
  /** Replaces the part of the path that the rule matches. */
  readonly RewritePrefix?: string;
  /** Replaces the whole path. */
  readonly RewritePath?: string;
  readonly Protocol?: BackendProtocol;
}

export interface BasicAuthOptions {
  /** The secret that holds an htpasswd file, as its value or as its entry `auth`. */
  readonly Secret: string;
  /** If true, each entry of the secret is instead a user name with a password hash. */
  readonly IsMap?: boolean;
  readonly Realm?: string;
}

/** Reports whether options keep some clients away from a rule's backend. */
export function restrictsAccess(options: RouteOptions | undefined): boolean {
  return (options?.Closed ?? options?.Allow ?? options?.Deny ?? options?.BasicAuth) !== undefined;
}

/** Ranks rules with the same host and path: a closed one wins, and then a restricted one. */
export function getRulePriority(options: RouteOptions | undefined): number {
  if (options?.Closed !== undefined) return 2;
  return restrictsAccess(options) ? 1 : 0;
}

/** Parses addresses and CIDRs that are separated by commas or spaces. */
export function parseSourceRanges(text: string): ParsedLabel<readonly string[]> {
  const value = text.match(/[^\s,]+/g) ?? [""];
  const invalid = value.find((range) => parseSubnet(range) === undefined);
  return invalid === undefined
    ? { value }
    : { error: `expected networks such as 10.0.0.0/8, not "${invalid}"` };
}

/** Parses a size such as `8m` into bytes. The units are binary, and 0 means no limit. */
export function parseBodySize(text: string): ParsedLabel<number> {
  try {
    return { value: parseByteSize(text.trim()) };
  } catch {
    return { error: "expected a size, such as 512k or 8m" };
  }
}

export function parseBackendProtocol(text: string): ParsedLabel<BackendProtocol> {
  return parseWord(text, ...BACKEND_PROTOCOLS);
}

export function parseRewriteTarget(text: string): ParsedLabel<string> {
  const value = text.trim();
  return /^\/[\w.~!&'()*+,;=:@%/-]*$/.test(value)
    ? { value }
    : { error: "expected a path without a query or variables, such as /app" };
}

/** Returns the options of a rule that is closed for a reason. */
export function closeRoute(reason: Explanation): RouteOptions {
  return { Closed: reason.Text, ClosedCode: encodeReason(reason) };
}
