import type { Socket } from "node:net";
import { createSecureContext, type SecureVersion, type Server, type TlsOptions } from "node:tls";
import { anyStrength, type Clock } from "../../lib/platform/index.ts";

/** What a listener shows to those who come by HTTPS, and what it asks of them. Everything in PEM. */
export interface Credentials {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** Authorities that clients' certificates may be signed by. */
  readonly authorities: readonly Uint8Array[];
  /** Whoever shows no such certificate is turned away. `verify_incoming_https`. */
  readonly clientsMustShow: boolean;
  readonly minVersion: SecureVersion;
  /** OpenSSL's names, colons between; empty: the usual ones. */
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
}

/** Where HTTPS is spoken, besides what is spoken plainly. */
export interface HttpsOptions {
  /** `ip:port` each. */
  readonly listenAddresses: readonly string[];
  readonly credentials: Credentials;
  /** How long a handshake may take, milliseconds; 0: the usual time. `limits.https_handshake_timeout`. */
  readonly handshakeTimeoutMs: number;
}

/** Credentials as Node takes them: when a server is made, and when they change. */
export function tlsOptionsOf({ cert, key, authorities, clientsMustShow, minVersion, ciphers, preferOurCiphers }: Credentials): TlsOptions {
  return {
    cert: Buffer.from(cert),
    key: Buffer.from(key),
    ...(authorities.length === 0 ? {} : { ca: authorities.map((authority) => Buffer.from(authority)) }),
    // Asked for always, so that a client that has one may show it; told apart by the second.
    requestCert: clientsMustShow,
    rejectUnauthorized: clientsMustShow,
    minVersion,
    ciphers: anyStrength(ciphers), // which versions and ciphers will do is for the settings alone
    allowPartialTrustChain: true, // whoever `ca_file` names is believed, whether a root or not
    honorCipherOrder: preferOurCiphers,
    ALPNProtocols: ["http/1.1"],
  };
}

/**
 * Has a server show and ask for what `options` say from now on. Its own way of taking them leaves `allowPartialTrustChain` out: where Node keeps what it made of
 * them, that is replaced.
 */
export function useTlsOptions(server: Server, options: TlsOptions): void {
  server.setSecureContext(options);
  if ("_sharedCreds" in server) server._sharedCreds = createSecureContext(options);
}

/** Matches Go's response. */
const PLAIN_HTTP_RESPONSE = "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

/**
 * Inspects the first bytes of each connection before TLS does, and responds with 400 to plain HTTP.
 * Closes a connection that has not begun a handshake within `timeoutMs`.
 */
export function rejectPlainHttp(server: Server, clock: Clock, timeoutMs: number): void {
  const tlsListeners = server.listeners("connection");
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    const timeout = clock.after(timeoutMs, () => socket.destroy());
    socket.once("close", () => timeout[Symbol.dispose]());
    socket.on("error", () => socket.destroy());
    socket.once("data", (first: Buffer) => {
      // An HTTP method begins with a capital letter; a TLS record never does.
      if (/[A-Z]/.test(first.toString("latin1", 0, 1))) {
        socket.end(PLAIN_HTTP_RESPONSE);
        return;
      }
      timeout[Symbol.dispose]();
      socket.pause().unshift(first);
      for (const listener of tlsListeners) listener.call(server, socket);
    });
  });
}
