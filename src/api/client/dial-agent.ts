import { Agent } from "node:http";
import { Duplex } from "node:stream";
import {
  buildBasicAuthorization,
  createTimeoutSignal,
  dialUrl,
  getProxyForUrl,
  type TlsIdentity,
} from "../../lib/platform/dial/index.ts";
import type { Endpoint } from "./address.ts";
import { MAX_IDLE_CONNECTIONS } from "./limits.ts";
import type { TlsClientOptions } from "./tls-options.ts";

/** Placeholder that is passed to the connection callback along with an error. It is never used. */
const NO_SOCKET = new Duplex();

export function createConnectionPool(
  endpoint: Endpoint,
  tls: TlsClientOptions | undefined,
  connectTimeoutMs: number,
): Agent {
  if (endpoint.kind === "unix") return new Agent({ keepAlive: true });
  return new HttpConnectionPool(endpoint, toTlsDialOptions(tls), connectTimeoutMs);
}

/**
 * Connection pool for one agent. Dials like Go's HTTP client: it resolves host names, tries
 * multiple addresses, and uses the system CAs and the proxy environment variables.
 */
export class HttpConnectionPool extends Agent {
  /** Set if requests go through a proxy, which needs absolute URLs and may require credentials. */
  readonly proxy:
    | { readonly origin: string; readonly headers: Readonly<Record<string, string>> }
    | undefined;
  readonly #url: URL;
  readonly #identity: TlsIdentity | undefined;
  readonly #skipVerify: boolean;
  readonly #connectTimeoutMs: number;

  constructor(
    { host, port, secure }: Endpoint & { readonly kind: "tcp" },
    { identity, skipVerify }: TlsDialOptions,
    connectTimeoutMs: number,
  ) {
    super({ keepAlive: true, maxFreeSockets: MAX_IDLE_CONNECTIONS });
    this.#url = new URL(
      `${secure ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${port}`,
    );
    this.#identity = identity;
    this.#skipVerify = skipVerify;
    this.#connectTimeoutMs = connectTimeoutMs;
    const proxy = secure ? undefined : getProxyForUrl(this.#url);
    if (proxy === undefined) return;
    const credentials = buildBasicAuthorization(proxy);
    this.proxy = {
      origin: this.#url.origin,
      headers: credentials === undefined ? {} : { "proxy-authorization": credentials },
    };
  }

  /** Overrides Node's connection factory. The socket is delivered through the callback. */
  override createConnection(
    _options: unknown,
    done?: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    const deadline = {
      timeoutMs: this.#connectTimeoutMs,
      signal: createTimeoutSignal(this.#connectTimeoutMs),
    };
    dialUrl(this.#url, { identity: this.#identity, skipVerify: this.#skipVerify }, deadline).then(
      ({ socket }) => done?.(null, socket.setNoDelay(true)),
      (error: Error) => done?.(error, NO_SOCKET),
    );
  }
}

interface TlsDialOptions {
  readonly identity: TlsIdentity | undefined;
  readonly skipVerify: boolean;
}

/** Converts the client's TLS options to the form that the dialer expects. */
function toTlsDialOptions(
  { authorities, cert, key, serverName = "", skipVerify = false }: TlsClientOptions = {
    authorities: [],
  },
): TlsDialOptions {
  const own = cert === undefined || key === undefined ? undefined : { cert, key };
  return { identity: { authorities, own, serverName }, skipVerify };
}
