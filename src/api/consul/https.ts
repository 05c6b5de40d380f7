import type { Socket } from "node:net";
import { createSecureContext, type SecureVersion, type Server, type TlsOptions } from "node:tls";
import { type Clock, withSecurityLevelZero } from "../../lib/platform/index.ts";

/** TLS settings of an HTTPS listener. Certificates and keys are in PEM format. */
export interface HttpsCredentials {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** CA certificates for verifying client certificates. */
  readonly authorities: readonly Uint8Array[];
  /** `verify_incoming_https`: reject clients without a valid certificate. */
  readonly requiresClientCertificate: boolean;
  readonly minVersion: SecureVersion;
  /** Colon-separated OpenSSL cipher names, or empty for the defaults. */
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
}

/** Options of the HTTPS listeners. */
export interface HttpsOptions {
  /** Addresses as `ip:port`. */
  readonly listenAddresses: readonly string[];
  readonly credentials: HttpsCredentials;
  /** `limits.https_handshake_timeout` in milliseconds, or 0 for the default. */
  readonly handshakeTimeoutMs: number;
}

/** Converts credentials to Node's TLS options. */
export function toHttpsTlsOptions({
  cert,
  key,
  authorities,
  requiresClientCertificate,
  minVersion,
  ciphers,
  preferOurCiphers,
}: HttpsCredentials): TlsOptions {
  return {
    // An `auto_encrypt` client has no certificate until the servers issue one.
    ...(cert.length === 0 ? {} : { cert: Buffer.from(cert), key: Buffer.from(key) }),
    ...(authorities.length === 0 ? {} : { ca: authorities.map((ca) => Buffer.from(ca)) }),
    // A client certificate is requested only if it is required.
    requestCert: requiresClientCertificate,
    rejectUnauthorized: requiresClientCertificate,
    minVersion,
    // Disable OpenSSL's security level, so that only the agent's configuration restricts TLS
    // versions and ciphers.
    ciphers: withSecurityLevelZero(ciphers),
    allowPartialTrustChain: true, // Trust every certificate in `ca_file`, even an intermediate.
    honorCipherOrder: preferOurCiphers,
    ALPNProtocols: ["http/1.1"],
  };
}

/**
 * Applies new TLS options to a server. `setSecureContext` drops `allowPartialTrustChain`, so Node's
 * internal context is replaced as well.
 */
export function applyTlsOptions(server: Server, options: TlsOptions): void {
  server.setSecureContext(options);
  if ("_sharedCreds" in server) server._sharedCreds = createSecureContext(options);
}

/** Matches Go's response. */
const PLAIN_HTTP_RESPONSE =
  "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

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
