import type { Socket } from "node:net";
import { formatAddress } from "./address.ts";
import { dial, dialTls } from "./dial.ts";
import { appendProxyHint, buildBasicAuthorization, getProxyForUrl } from "./proxy.ts";
import { DialError, type DialTimeoutOptions, type TlsDialTarget } from "./target.ts";

/** Maximum size of the headers in a proxy's CONNECT response. Only the status line is used. */
const MAX_PROXY_RESPONSE_HEADER_BYTES = 64 * 1024;

/** A connection on which an HTTP request for a URL can be sent. */
export interface UrlConnection {
  readonly socket: Socket;
  /**
   * Set if the socket leads to a proxy. The request must then use the absolute URL and add these
   * headers (RFC 9112 §3.2.2).
   */
  readonly proxy:
    | { readonly headers: readonly (readonly [name: string, value: string])[] }
    | undefined;
}

/**
 * Connects to a URL's host, using TLS for https and the proxy configured in the environment, if
 * any. Rejects with `DialError`.
 */
export async function dialUrl(
  url: URL,
  tlsOptions: Pick<TlsDialTarget, "identity" | "skipVerify">,
  limits: DialTimeoutOptions,
): Promise<UrlConnection> {
  const target: TlsDialTarget = { ...getUrlEndpoint(url), ...tlsOptions, protocols: ["http/1.1"] };
  const isSecure = url.protocol === "https:";
  const proxy = resolveProxy(url);
  if (proxy === undefined)
    return {
      socket: await (isSecure ? dialTls(target, limits) : dial(target, limits)),
      proxy: undefined,
    };
  try {
    return await dialThroughProxy(proxy, target, isSecure, limits);
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    throw new DialError(error.phase, appendProxyHint(error.message, url, proxy), error);
  }
}

async function dialThroughProxy(
  proxy: URL,
  target: TlsDialTarget,
  isSecure: boolean,
  limits: DialTimeoutOptions,
): Promise<UrlConnection> {
  const tls = isSecure ? await import("./secure.ts") : undefined;
  const proxySocket = await dialProxy(proxy, limits);
  const credentials = buildBasicAuthorization(proxy);
  const headers = credentials === undefined ? [] : [["Proxy-Authorization", credentials] as const];
  if (tls === undefined) return { socket: proxySocket, proxy: { headers } };
  await tunnel(proxySocket, formatAddress(target.host, target.port), headers, limits.signal);
  return { socket: await tls.upgradeToTls(proxySocket, target, limits.signal), proxy: undefined };
}

function resolveProxy(url: URL): URL | undefined {
  try {
    return getProxyForUrl(url);
  } catch (error) {
    throw new DialError("dial", error instanceof Error ? error.message : String(error), error);
  }
}

export function getUrlEndpoint({ hostname, port, protocol }: URL): {
  readonly host: string;
  readonly port: number;
} {
  return {
    host: hostname.replace(/^\[|\]$/g, ""),
    port: Number(port || (protocol === "https:" ? 443 : 80)),
  };
}

async function dialProxy(proxy: URL, limits: DialTimeoutOptions): Promise<Socket> {
  try {
    if (proxy.protocol === "http:") return await dial(getUrlEndpoint(proxy), limits);
    return await dialTls(
      { ...getUrlEndpoint(proxy), identity: undefined, skipVerify: false, protocols: ["http/1.1"] },
      limits,
    );
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    throw new DialError(error.phase, `proxyconnect tcp: ${error.message}`, error);
  }
}

/** Opens a tunnel to `target` with a CONNECT request (RFC 9110 §9.3.6). */
function tunnel(
  socket: Socket,
  target: string,
  headers: readonly (readonly [string, string])[],
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let head = "";
    const settle = (failure?: string): void => {
      signal.removeEventListener("abort", stop);
      socket.off("readable", read).off("error", broken).off("end", ended);
      if (failure === undefined) return resolve();
      socket.on("error", () => undefined).destroy();
      reject(new DialError("dial", failure));
    };
    const stop = (): void => settle("context deadline exceeded");
    const broken = (error: Error): void => settle(`proxyconnect tcp: ${error.message}`);
    const ended = (): void => settle("proxyconnect tcp: EOF");
    // Read one byte at a time, because the data after the headers belongs to TLS.
    const read = (): void => {
      for (let byte: Buffer | null = socket.read(1); byte !== null; byte = socket.read(1)) {
        head += byte.toString("latin1");
        if (head.length > MAX_PROXY_RESPONSE_HEADER_BYTES)
          return settle("proxyconnect tcp: the proxy's response headers are too long");
        if (!/\r?\n\r?\n$/.test(head)) continue;
        const [, status, statusText = ""] = /^HTTP\/1\.\d (\d{3}) ?([^\r\n]*)/.exec(head) ?? [];
        return settle(
          status === "200"
            ? undefined
            : statusText || `proxy answered ${status ?? "with a non-HTTP response"}`,
        );
      }
    };
    signal.addEventListener("abort", stop, { once: true });
    socket.on("readable", read).once("error", broken).once("end", ended);
    const lines = [["Host", target] as const, ...headers].map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    socket.write(`CONNECT ${target} HTTP/1.1\r\n${lines.join("")}\r\n`);
  });
}
