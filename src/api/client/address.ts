import { KvorumError } from "../../lib/util/errors.ts";
import { bracketIpv6Host } from "../../lib/util/net/bracket-ipv6.ts";

/** The address of an agent's HTTP API: a TCP address or a Unix socket. */
export type Endpoint =
  | {
      readonly kind: "tcp";
      readonly host: string;
      readonly port: number /** True for HTTPS. */;
      readonly secure: boolean /** Scheme, host and port, as written in URLs. */;
      readonly origin: string;
      readonly basePath: string;
    }
  | {
      readonly kind: "unix";
      readonly path: string;
      readonly origin: string;
      readonly basePath: string;
    };

const DEFAULT_PORTS = { http: 80, https: 443 } as const;

/**
 * Parses a value of `-http-addr` or `CONSUL_HTTP_ADDR`: `host:port`, `http://host:port/base`,
 * `https://…` or `unix:///path`. If `ssl` is set, the scheme defaults to HTTPS. Throws
 * `KvorumError` for any other format.
 */
export function parseEndpoint(text: string, ssl = false): Endpoint {
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(text)?.[1]?.toLowerCase();
  if (scheme === "unix")
    return {
      kind: "unix",
      path: text.slice("unix://".length),
      origin: "http://127.0.0.1",
      basePath: "",
    };
  if (scheme !== undefined && scheme !== "http" && scheme !== "https")
    throw new KvorumError("config", `Unknown protocol scheme: ${scheme}`);
  const protocol = scheme ?? (ssl ? "https" : "http");
  const rest = scheme === undefined ? text : text.slice(`${scheme}://`.length);
  const slash = rest.indexOf("/");
  const authority = bracketIpv6Host(slash < 0 ? rest : rest.slice(0, slash));
  const basePath = slash < 0 ? "" : rest.slice(slash).replace(/\/+$/, "");
  const match = /^(\[[^\]]+\]|[^:]*)(?::(\d+))?$/.exec(authority);
  if (match === null)
    throw new KvorumError("config", `Invalid address "${text}": it is neither host:port nor a URL`);
  const host = match[1] === "" || match[1] === undefined ? "127.0.0.1" : match[1];
  const port = match[2] === undefined ? DEFAULT_PORTS[protocol] : Number(match[2]);
  return {
    kind: "tcp",
    host: host.replace(/^\[|\]$/g, ""),
    port,
    secure: protocol === "https",
    origin: `${protocol}://${authority}`,
    basePath,
  };
}
