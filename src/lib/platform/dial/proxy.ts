import { isIP } from "node:net";
import { redactUrl } from "../../util/net/redact-url.ts";
import { containsAddress, matchesAnySubnet, parseCidr, parseCidrs } from "../../util/net/subnet.ts";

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
  if (!URL.canParse(proxyUrl))
    throw new Error(`invalid proxy address ${JSON.stringify(redactUrl(proxyUrl))}`);
  const found = new URL(proxyUrl);
  if (found.protocol !== "http:" && found.protocol !== "https:")
    throw new Error(`${name} is ${redactUrl(proxy)}: only proxies by http and https are supported`);
  return found;
}

/** Returns the Proxy-Authorization value, or `undefined` if the URL has no credentials. */
export function buildProxyAuthorization({ username, password }: URL): string | undefined {
  if (username === "" && password === "") return undefined;
  return `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString("base64")}`;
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
  return bare.startsWith(".")
    ? host.endsWith(bare)
    : host === bare || (isIP(host) === 0 && host.endsWith(`.${bare}`));
}
