import type { Socket } from "node:net";
import { formatAddress } from "./address.ts";
import { dial, dialSecure } from "./dial.ts";
import { PROXY_HEAD_MAX_BYTES } from "./limits.ts";
import { proxyCredentials, proxyFor } from "./proxy.ts";
import { DialFault, type DialLimits, type TlsDialTarget } from "./target.ts";

/** A connection over which a URL can be asked for. */
export interface UrlConnection {
  readonly socket: Socket;
  /** It leads to a proxy that is to be asked by the whole URL, with these headers besides (RFC 9112 §3.2.2). */
  readonly proxy: { readonly headers: readonly (readonly [name: string, value: string])[] } | undefined;
}

/** Connects to the host of a URL, with TLS for https, by way of the proxy that the environment names for it. Rejects with `DialFault`. */
export async function dialUrl(url: URL, wishes: Pick<TlsDialTarget, "identity" | "skipVerify">, limits: DialLimits): Promise<UrlConnection> {
  const target: TlsDialTarget = { ...endOf(url), ...wishes, protocols: ["http/1.1"] };
  const isSecure = url.protocol === "https:";
  const proxy = proxyOf(url);
  if (proxy === undefined) return { socket: await (isSecure ? dialSecure(target, limits) : dial(target, limits)), proxy: undefined };
  const tls = isSecure ? await import("./secure.ts") : undefined;
  const there = await toProxy(proxy, limits);
  const credentials = proxyCredentials(proxy);
  const headers = credentials === undefined ? [] : [["Proxy-Authorization", credentials] as const];
  if (tls === undefined) return { socket: there, proxy: { headers } };
  await tunnel(there, formatAddress(target.host, target.port), headers, limits.signal);
  return { socket: await tls.secure(there, target, limits.signal), proxy: undefined };
}

function proxyOf(url: URL): URL | undefined {
  try {
    return proxyFor(url);
  } catch (error) {
    throw new DialFault("dial", error instanceof Error ? error.message : String(error), error);
  }
}

function endOf({ hostname, port, protocol }: URL): { readonly host: string; readonly port: number } {
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || (protocol === "https:" ? 443 : 80)) };
}

async function toProxy(proxy: URL, limits: DialLimits): Promise<Socket> {
  try {
    if (proxy.protocol === "http:") return await dial(endOf(proxy), limits);
    return await dialSecure({ ...endOf(proxy), identity: undefined, skipVerify: false, protocols: ["http/1.1"] }, limits);
  } catch (error) {
    if (!(error instanceof DialFault)) throw error;
    throw new DialFault(error.phase, `proxyconnect tcp: ${error.message}`, error);
  }
}

/** Has the proxy connect to `target` (RFC 9110 §9.3.6): what is said on the socket afterwards is said to that one. */
function tunnel(socket: Socket, target: string, headers: readonly (readonly [string, string])[], signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    let head = "";
    const settle = (fault?: string): void => {
      signal.removeEventListener("abort", stop);
      socket.off("readable", read).off("error", broken).off("end", ended);
      if (fault === undefined) return resolve();
      socket.on("error", () => undefined).destroy();
      reject(new DialFault("dial", fault));
    };
    const stop = (): void => settle("context deadline exceeded");
    const broken = (error: Error): void => settle(`proxyconnect tcp: ${error.message}`);
    const ended = (): void => settle("proxyconnect tcp: EOF");
    // byte by byte at the end of the head: what follows belongs to TLS
    const read = (): void => {
      for (let byte: Buffer | null = socket.read(1); byte !== null; byte = socket.read(1)) {
        head += byte.toString("latin1");
        if (head.length > PROXY_HEAD_MAX_BYTES) return settle("proxyconnect tcp: the proxy's answer is too long");
        if (!/\r?\n\r?\n$/.test(head)) continue;
        const [, status, words = ""] = /^HTTP\/1\.\d (\d{3}) ?([^\r\n]*)/.exec(head) ?? [];
        return settle(status === "200" ? undefined : words || `proxy answered ${status ?? "what is no HTTP"}`);
      }
    };
    signal.addEventListener("abort", stop, { once: true });
    socket.on("readable", read).once("error", broken).once("end", ended);
    const lines = [["Host", target] as const, ...headers].map(([name, value]) => `${name}: ${value}\r\n`);
    socket.write(`CONNECT ${target} HTTP/1.1\r\n${lines.join("")}\r\n`);
  });
}
