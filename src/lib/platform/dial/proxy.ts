import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { redactUrl } from "../../util/net/redact-url.ts";
import {
  containsAddress,
  matchesAnySubnet,
  parseCidr,
  parseCidrs,
  parseSubnet,
} from "../../util/net/subnet.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the proxy for a URL, or `undefined` for a direct connection. Like Go's httpproxy package,
 * reads `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` in upper or lower case, and never proxies
 * loopback addresses. Throws if the proxy URL is invalid.
 */
export function getProxyForUrl(url: URL, env: Environment = process.env): URL | undefined {
  const secure = url.protocol === "https:";
  // Under CGI (REQUEST_METHOD is set), HTTP_PROXY can come from a client's header (httpoxy,
  // CVE-2016-5386).
  const name = secure ? "HTTPS_PROXY" : env["REQUEST_METHOD"] ? "" : "HTTP_PROXY";
  const proxy = readVariable(env, name);
  const host = url.hostname.replace(/^\[|\]$/g, "").toLowerCase();
  if (proxy === "" || isLoopbackHost(host)) return undefined;
  const port = url.port || (secure ? "443" : "80");
  const excepted = readVariable(env, "NO_PROXY")
    .split(",")
    .map((item) => item.trim().toLowerCase())
    .some((item) => item !== "" && matchesNoProxy(item, host, port));
  if (excepted) return undefined;
  const proxyUrl = /^[a-z][a-z0-9+.-]*:\/\//i.test(proxy) ? proxy : `http://${proxy}`;
  if (!URL.canParse(proxyUrl)) {
    // The usual cause is an unescaped `/` or `#` in the password, at which `redactUrl` would stop.
    const redacted = proxyUrl.replace(/(\/\/[^:]*:).*@/s, "$1***@");
    throw new Error(`invalid proxy address ${JSON.stringify(redacted)} in ${name}`);
  }
  const found = new URL(proxyUrl);
  if (found.protocol !== "http:" && found.protocol !== "https:")
    throw new Error(`${name} is ${redactUrl(proxy)}: only proxies by http and https are supported`);
  return found;
}

/** Appends the proxy, without its credentials, to the message of a failed request for `url`. */
export function appendProxyHint(message: string, url: URL, proxy: URL): string {
  return `${message} (through the proxy ${proxy.origin}; to bypass it, add ${url.hostname} to NO_PROXY)`;
}

/** Returns a URL's credentials as the value of an authorization header, if it has any. */
export function buildBasicAuthorization({ username, password }: URL): string | undefined {
  if (username === "" && password === "") return undefined;
  // A parsed URL is ASCII, and its escapes stand for bytes that need not be UTF-8.
  const bytes = `${username}:${password}`.replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return `Basic ${Buffer.from(bytes, "latin1").toString("base64")}`;
}

function readVariable(env: Environment, name: string): string {
  return env[name] || env[name.toLowerCase()] || "";
}

const LOOPBACK = parseCidrs(["127.0.0.0/8", "::1/128"]);

function isLoopbackHost(host: string): boolean {
  return host === "localhost" || matchesAnySubnet(LOOPBACK, host);
}

/**
 * Matches one NO_PROXY entry: `*`, an IP address, a CIDR, `name` (including subdomains), or `.name`
 * and `*.name` (subdomains only). Addresses and names may have a `:port` suffix.
 */
function matchesNoProxy(item: string, host: string, port: string): boolean {
  if (item === "*") return true;
  const [, network = "", bits] = /^([^/]+)\/(\d+)$/.exec(item) ?? [];
  if (bits !== undefined && isIP(network) !== 0) return containsAddress(parseCidr(item), host);
  const [, name = item, entryPort] = /^(\[[^\]]+\]|[^:]+):(\d+)$/.exec(item) ?? [];
  if (entryPort !== undefined && entryPort !== port) return false;
  const bare = name.replace(/^\[|\]$/g, "").replace(/^\*(?=\.)/, "");
  if (isIP(bare) !== 0) return containsAddress(parseSubnet(bare), host);
  const domain = domainToASCII(bare) || bare;
  return domain.startsWith(".")
    ? host.endsWith(domain)
    : isIP(host) === 0 && `.${host}`.endsWith(`.${domain}`);
}
