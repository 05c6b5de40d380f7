import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { connect, createSecureContext, type SecureVersion, Server, type TLSSocket } from "node:tls";
import { getErrorMessage, KvorumError } from "../../util/errors.ts";
import { checkCertificateTrust, withSecurityLevelZero } from "../dial/index.ts";
import { replaceSecureContext } from "../internals/server.ts";
import {
  createHandshakeError,
  PEER_WITHOUT_CERTIFICATE,
  reportOnce,
  TlsAcceptor,
  type TlsHandshakeCallbacks,
  type TlsHandshaker,
  type TlsPeer,
} from "./tls-handshake.ts";

const CHANNEL_BINDING_LABEL = "EXPORTER-Channel-Binding";

/**
 * An agent's TLS certificate, trusted CAs and protocol settings. Certificates and keys are in PEM
 * format.
 */
export interface TlsContextOptions {
  readonly authorities: readonly Uint8Array[];
  /** The agent's certificate and key. Without them, the context can only act as a client. */
  readonly own: { readonly cert: Uint8Array; readonly key: Uint8Array } | undefined;
  readonly minVersion: SecureVersion;
  /** Colon-separated OpenSSL cipher names, or empty for the defaults. */
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
  /**
   * Returns how long a certificate from a trusted CA is still accepted after it expires. Defaults
   * to 0.
   */
  readonly graceMs?: ((certificate: X509Certificate, now: number) => number) | undefined;
  /**
   * The trusted CAs that belong to the cluster. Their own dates and the start of the validity of
   * their certificates are ignored, because these only reflect the clock of the issuing server.
   * Defaults to all trusted CAs if `graceMs` is set, and to none otherwise.
   */
  readonly clusterAuthorities?: readonly Uint8Array[];
}

/**
 * Upgrades connections to TLS, as client or server. The context reports whether the peer's
 * certificate is valid, but never closes the connection. That is left to the caller, which can
 * first send the peer a reason. A context is immutable, so create a new one when certificates
 * change.
 */
export class TlsContext implements TlsHandshaker {
  readonly canAccept: boolean;
  readonly #secureContext: ReturnType<typeof createSecureContext>;
  readonly #acceptor: TlsAcceptor;
  readonly #grace: ExpiryGracePolicy;

  /** Throws an error with code `config` if the certificate or key is unusable. */
  constructor({
    authorities,
    own,
    minVersion,
    ciphers,
    preferOurCiphers,
    graceMs,
    clusterAuthorities = graceMs === undefined ? [] : authorities,
  }: TlsContextOptions) {
    const options = {
      // If this list is empty, no CA is trusted. Node does not fall back to the system CAs.
      ca: authorities.map((ca) => Buffer.from(ca)),
      ...(own === undefined ? {} : { cert: Buffer.from(own.cert), key: Buffer.from(own.key) }),
      minVersion,
      ciphers: withSecurityLevelZero(ciphers),
      allowPartialTrustChain: true,
      honorCipherOrder: preferOurCiphers,
    };
    try {
      this.#secureContext = createSecureContext(options);
    } catch (error) {
      throw new KvorumError(
        "config",
        `Failed to load cert/key pair: ${describeKeyPairError(error)}`,
        { cause: error },
      );
    }
    this.#grace = {
      ms: graceMs,
      authorities: clusterAuthorities.map((ca) => new X509Certificate(ca)),
    };
    this.canAccept = own !== undefined;
    const server = new Server({ ...options, requestCert: true, rejectUnauthorized: false });
    replaceSecureContext(server, this.#secureContext);
    this.#acceptor = new TlsAcceptor(server, (socket) => identifyPeer(socket, this.#grace));
  }

  handshakeAsServer(tcp: Socket, outcome: TlsHandshakeCallbacks): void {
    this.#acceptor.accept(tcp, outcome);
  }

  handshakeAsClient(tcp: Socket, serverName: string, outcome: TlsHandshakeCallbacks): void {
    const { onSecure, onFailed } = reportOnce(tcp, outcome);
    const socket = connect({
      socket: tcp,
      servername: serverName,
      secureContext: this.#secureContext,
      rejectUnauthorized: false,
      // Disable Node's host name check, because its failure would hide other verification errors.
      checkServerIdentity: () => undefined,
    });
    socket.on("error", (error) => onFailed(createHandshakeError(error)));
    socket.once("secureConnect", () => onSecure(socket, identifyPeer(socket, this.#grace)));
  }
}

interface ExpiryGracePolicy {
  readonly ms: TlsContextOptions["graceMs"];
  readonly authorities: readonly X509Certificate[];
}

/**
 * Reports whether a certificate that failed verification is accepted anyway: the failure concerns
 * dates, a CA of the cluster signed it, and its grace period is not over.
 */
function isExcusedFromDates(
  socket: TLSSocket,
  leaf: X509Certificate,
  { ms, authorities }: ExpiryGracePolicy,
): boolean {
  const now = Date.now();
  return (
    /CERT_(NOT_YET_VALID|HAS_EXPIRED)/.test(String(socket.authorizationError)) &&
    now < Date.parse(leaf.validTo) + (ms?.(leaf, now) ?? 0) &&
    authorities.some((ca) => leaf.checkIssued(ca) && leaf.verify(ca.publicKey))
  );
}

function identifyPeer(socket: TLSSocket, grace: ExpiryGracePolicy): TlsPeer {
  const leaf = socket.getPeerX509Certificate();
  const channelBinding = socket.exportKeyingMaterial(32, CHANNEL_BINDING_LABEL, Buffer.alloc(0));
  if (leaf === undefined) return { ...PEER_WITHOUT_CERTIFICATE, channelBinding };
  return {
    channelBinding,
    name: /^CN=(.*)$/m.exec(leaf.subject)?.[1] ?? leaf.subjectAltName ?? leaf.serialNumber,
    verifyError: isExcusedFromDates(socket, leaf, grace)
      ? undefined
      : checkCertificateTrust(socket, leaf),
    validFrom: Date.parse(leaf.validFrom),
    isFor: (name) => leaf.checkHost(name) !== undefined,
  };
}

function describeKeyPairError(error: unknown): string {
  const message = getErrorMessage(error);
  return message.includes("key values mismatch")
    ? "tls: private key does not match public key"
    : message;
}

/**
 * Returns the expiry time of a PEM certificate as Unix time, and the certificate's total lifetime,
 * both in milliseconds.
 */
export function getCertificateValidity(certificate: string | Uint8Array): {
  readonly expiresAt: number;
  readonly lifetimeMs: number;
} {
  const { validFrom, validTo } = new X509Certificate(certificate);
  const expiresAt = Date.parse(validTo);
  return { expiresAt, lifetimeMs: expiresAt - Date.parse(validFrom) };
}
