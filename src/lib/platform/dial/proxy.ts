import { isIP } from "node:net";
import { containsAddress, matchesAnySubnet, parseCidr, parseCidrs } from "../../util/subnet.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The proxy that the environment names for a URL, as Go's programs read it (package httpproxy): `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, in capitals or small
 * letters; never for this machine itself. `undefined`: it is asked directly. Throws for a proxy that is no URL.
 */
export function proxyFor(url: URL, env: Environment = process.env): URL | undefined {
  const secure = url.protocol === "https:";
  // where a web server sets REQUEST_METHOD, HTTP_PROXY may be a header of its client's (httpoxy, CVE-2016-5386)
  const name = secure ? "HTTPS_PROXY" : env["REQUEST_METHOD"] ? "" : "HTTP_PROXY";
  const proxy = setting(env, name);
  const host = url.hostname.replace(/^\[|\]$/g, "").toLowerCase();
  if (proxy === "" || isThisMachine(host)) return undefined;
  const port = url.port || (secure ? "443" : "80");
  const excepted = setting(env, "NO_PROXY")
    .split(",")
    .map((item) => item.trim().toLowerCase())
    .some((item) => item !== "" && isExcepted(item, host, port));
  if (excepted) return undefined;
  const whole = /^[a-z][a-z0-9+.-]*:\/\//i.test(proxy) ? proxy : `http://${proxy}`;
  if (!URL.canParse(whole)) throw new Error(`invalid proxy address ${JSON.stringify(proxy)}`);
  const found = new URL(whole);
  if (found.protocol !== "http:" && found.protocol !== "https:") throw new Error(`${name} is ${proxy}: only proxies by http and https are supported`);
  return found;
}

/** What a proxy is to be told of who asks; `undefined`: nothing. */
export function proxyCredentials({ username, password }: URL): string | undefined {
  if (username === "" && password === "") return undefined;
  return `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString("base64")}`;
}

function setting(env: Environment, name: string): string {
  return env[name] || env[name.toLowerCase()] || "";
}

const LOOPBACK = parseCidrs(["127.0.0.0/8", "::1/128"]);

function isThisMachine(host: string): boolean {
  return host === "localhost" || matchesAnySubnet(LOOPBACK, host);
}

/** `*`, an IP, a network, `name` with all below it, `.name` and `*.name` with what is below it alone; each but the network with `:port` if wanted. */
function isExcepted(item: string, host: string, port: string): boolean {
  if (item === "*") return true;
  const [, network = "", bits] = /^([^/]+)\/(\d+)$/.exec(item) ?? [];
  if (bits !== undefined && isIP(network) !== 0) return containsAddress(parseCidr(item), host);
  const [, name = item, itsPort] = /^(\[[^\]]+\]|[^:]+):(\d+)$/.exec(item) ?? [];
  if (itsPort !== undefined && itsPort !== port) return false;
  const bare = name.replace(/^\[|\]$/g, "").replace(/^\*(?=\.)/, "");
  return bare.startsWith(".") ? host.endsWith(bare) : host === bare || (isIP(host) === 0 && host.endsWith(`.${bare}`));
}
