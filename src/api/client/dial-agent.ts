import { Agent } from "node:http";
import { Duplex } from "node:stream";
import { createTimeoutSignal, dialUrl, proxyCredentials, proxyFor, type TlsIdentity } from "../../lib/platform/dial/index.ts";
import type { Endpoint } from "./address.ts";
import { connectTimeoutMs } from "./limits.ts";

/** Whom a client believes by https, and what it shows of itself. In PEM. */
export interface TlsClientOptions {
  /** Authorities; those of the system when there are none. */
  readonly authorities: readonly Uint8Array[];
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /** The name that the certificate must have, in place of the address's own. */
  readonly serverName?: string;
  /** Believes any certificate. */
  readonly skipVerify?: boolean;
}

/** Goes with an error, where nobody looks at it. */
const NO_SOCKET = new Duplex();

/** Keeps connections to one agent. They are made as Go's client makes them: names, several addresses, authorities of the system, proxies of the environment. */
export class DialAgent extends Agent {
  /** Set when requests go to a proxy, which wants the whole URL and may want to know who asks. */
  readonly proxy: { readonly origin: string; readonly headers: Readonly<Record<string, string>> } | undefined;
  readonly #url: URL;
  readonly #identity: TlsIdentity | undefined;
  readonly #skipVerify: boolean;

  constructor({ host, port, secure }: Endpoint & { readonly kind: "tcp" }, { identity, skipVerify }: Identity) {
    super({ keepAlive: true });
    this.#url = new URL(`${secure ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${port}`);
    this.#identity = identity;
    this.#skipVerify = skipVerify;
    const proxy = secure ? undefined : proxyFor(this.#url);
    if (proxy === undefined) return;
    const credentials = proxyCredentials(proxy);
    this.proxy = { origin: this.#url.origin, headers: credentials === undefined ? {} : { "proxy-authorization": credentials } };
  }

  /** Node's own name for what makes a connection; it takes the socket by the callback. */
  override createConnection(_options: unknown, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const patience = { timeoutMs: connectTimeoutMs, signal: createTimeoutSignal(connectTimeoutMs) };
    dialUrl(this.#url, { identity: this.#identity, skipVerify: this.#skipVerify }, patience).then(
      ({ socket }) => done?.(null, socket.setNoDelay(true)),
      (error: Error) => done?.(error, NO_SOCKET),
    );
  }
}

interface Identity {
  readonly identity: TlsIdentity | undefined;
  readonly skipVerify: boolean;
}

/** What a client wants by https, as it is dialled. */
export function tlsIdentityOf({ authorities, cert, key, serverName = "", skipVerify = false }: TlsClientOptions = { authorities: [] }): Identity {
  const own = cert === undefined || key === undefined ? undefined : { cert, key };
  return { identity: { authorities, own, serverName }, skipVerify };
}
