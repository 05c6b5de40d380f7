// Recognizes the requests that a browser sends for a page of another site.
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { KvorumError } from "../../lib/util/errors.ts";

/** A request that has none of these headers does not come from a browser. */
export const BROWSER_HEADERS: readonly string[] = [
  "accept-language",
  "origin",
  "referer",
  "sec-fetch-site",
];

/** The parts of a request that identify its caller. */
export type RequestOrigin = Pick<IncomingMessage, "headers" | "socket">;

/** Throws an error with code `permission-denied` if a page of an untrusted site sent the request. */
export function rejectUntrustedSite(sites: TrustedSites, { headers, socket }: RequestOrigin): void {
  const refusal = findSiteRefusal({ headers, isTls: "encrypted" in socket }, sites);
  if (refusal !== undefined)
    throw new KvorumError("permission-denied", `Permission denied: ${refusal}`);
}

function describeUntrustedSite(site: string): string {
  return `web pages of ${site} may not use this endpoint. If you trust that site, add its host name to http_config.allowed_hosts`;
}

const HIDDEN_SITE_REFUSAL =
  "web pages of another site may not use this endpoint. That page hides its address (no Referer), so enter the link in the address bar instead";

/** The websites that are allowed to call the API from a browser. */
export interface TrustedSites {
  /** Names of this agent, in lower case. `*.example` matches all subdomains. */
  readonly ownNames: readonly string[];
  /**
   * Host names from `http_config.allowed_hosts`, in the same format as `ownNames`. `*` matches
   * every name.
   */
  readonly allowedHosts: readonly string[];
  /** The configured `Access-Control-Allow-Origin` response header, or empty. */
  readonly corsOrigin: string;
}

interface BrowserRequest {
  readonly headers: IncomingHttpHeaders;
  readonly isTls: boolean;
}

/**
 * Returns why a request that a browser sent for an untrusted site is refused, or `undefined` if the
 * request comes from a trusted page or from a client that is not a browser.
 *
 * After DNS rebinding a page is same-origin with the agent and can set most headers, including
 * `X-Forwarded-*`. It cannot set `Host`, `Origin` or `Sec-Fetch-*`, and it cannot use HTTPS,
 * because the certificate of the agent or its proxy does not match the page's name.
 */
function findSiteRefusal(
  { headers, isTls }: BrowserRequest,
  sites: TrustedSites,
): string | undefined {
  if (sites.allowedHosts.includes("*")) return undefined;
  const { origin = "", host = "", referer = "" } = headers;
  if (origin !== "")
    return isTrustedOrigin(origin, headers, sites) ? undefined : describeUntrustedSite(origin);

  // Browsers omit Origin from same-origin GET requests and from navigations.
  const fetchSite = headers["sec-fetch-site"];
  if (fetchSite === "cross-site" || fetchSite === "same-site") {
    // A page can withhold its Referer, but cannot name another site in it.
    const page = parseUrl(referer);
    if (page === undefined) return HIDDEN_SITE_REFUSAL;
    if (matchesAny(page.hostname, sites.allowedHosts)) return undefined;
    return describeUntrustedSite(page.origin);
  }
  if (!isBrowser(headers)) return undefined;
  const isHttps =
    isTls || /\bhttps\b/i.test(`${headers["x-forwarded-proto"]} ${headers["forwarded"]}`);
  if (isHttps && fetchSite !== undefined) return undefined;
  const name = parseUrl(`http://${host}`)?.hostname ?? "";
  if (isOwnName(name, sites) || matchesAny(name, sites.allowedHosts)) return undefined;
  const isOnlySign = fetchSite === undefined && headers["accept-language"] !== undefined;
  const hint = ". A program that is not a browser can omit its Accept-Language header instead";
  return describeUntrustedSite(host) + (isOnlySign ? hint : "");
}

function isTrustedOrigin(
  origin: string,
  headers: IncomingHttpHeaders,
  sites: TrustedSites,
): boolean {
  const page = parseUrl(origin);
  if (page === undefined) return false;
  if (origin === sites.corsOrigin || matchesAny(page.hostname, sites.allowedHosts)) return true;
  // Also accept `X-Forwarded-Host`, because a reverse proxy may have replaced the `Host` header.
  const hosts = [headers.host, headers["x-forwarded-host"]].map(
    (host) => parseUrl(`${page.protocol}//${host ?? ""}`)?.host,
  );
  const isSameOrigin = headers["sec-fetch-site"] === "same-origin" || hosts.includes(page.host);
  return isSameOrigin && (page.protocol === "https:" || isOwnName(page.hostname, sites));
}

/**
 * Reports whether a request comes from a browser. `Accept-Language` is the reliable sign: browsers
 * omit `Sec-Fetch-*` over plain HTTP, and a page can replace `User-Agent` and `Referer`, but it
 * cannot remove `Accept-Language`. Many other clients send one of those two.
 */
export function isBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers["sec-fetch-site"] !== undefined) return true;
  if (headers["accept-language"] !== undefined) return !isServerSideFetch(headers);
  return headers.referer !== undefined && headers["user-agent"]?.startsWith("Mozilla/") === true;
}

/**
 * Recognizes the `fetch` of Node and Deno by headers that a page cannot set. Node sends a lone
 * `Sec-Fetch-Mode`. Deno asks for Brotli, which a browser does only together with `Sec-Fetch-Site`.
 */
function isServerSideFetch(headers: IncomingHttpHeaders): boolean {
  if (headers["sec-fetch-mode"] !== undefined) return true;
  return headers["accept-language"] === "*" && /\bbr\b/.test(`${headers["accept-encoding"]}`);
}

/**
 * Returns whether a host name refers to this agent. IP addresses, `localhost` and names without a
 * dot, such as that of a Compose service, always qualify, because public DNS cannot rebind them.
 */
function isOwnName(name: string, { ownNames }: TrustedSites): boolean {
  return (
    isIP(name.replace(/^\[|\]$/g, "")) !== 0 ||
    /^[^.]+$/.test(name) ||
    matchesAny(name, ["localhost", "*.localhost", ...ownNames])
  );
}

function matchesAny(hostname: string, patterns: readonly string[]): boolean {
  const name = hostname.replace(/\.$/, "");
  return patterns.some((pattern) =>
    pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern,
  );
}

function parseUrl(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined;
}
