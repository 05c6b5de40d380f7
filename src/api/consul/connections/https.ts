import { createSecureContext, type Server, type TlsOptions } from "node:tls";
import {
  replaceSecureContext,
  type TlsContextOptions,
  withSecurityLevelZero,
} from "../../../lib/platform/index.ts";

/** TLS settings of an HTTPS listener. Certificates and keys are in PEM format. */
export interface HttpsCredentials
  extends Pick<TlsContextOptions, "minVersion" | "ciphers" | "preferOurCiphers"> {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** CA certificates for verifying client certificates. */
  readonly authorities: readonly Uint8Array[];
  /** `verify_incoming_https`: reject clients without a valid certificate. */
  readonly requiresClientCertificate: boolean;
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

/** Applies new TLS options to a server. */
export function applyTlsOptions(server: Server, options: TlsOptions): void {
  server.setSecureContext(options);
  replaceSecureContext(server, createSecureContext(options));
}
