import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { connect, createSecureContext, type SecureVersion, Server, type TLSSocket } from "node:tls";
import { KvorumError, messageOf } from "../util/errors.ts";
import { anyStrength, handshakeFault, trustFault } from "./dial/index.ts";

/** What an agent shows to others by TLS, and whom it believes. Certificates and keys in PEM. */
export interface TlsContextOptions {
  readonly authorities: readonly Uint8Array[];
  /** `undefined`: it can call others, but nobody can call it. */
  readonly own: { readonly cert: Uint8Array; readonly key: Uint8Array } | undefined;
  readonly minVersion: SecureVersion;
  /** OpenSSL's names, colons between; empty: the usual ones. */
  readonly ciphers: string;
  readonly preferOurCiphers: boolean;
  /** A certificate of these authorities is believed for so long after its end. 0 when not given. */
  readonly graceMs?: ((certificate: X509Certificate) => number) | undefined;
}

/** Who is at the other end of a connection, by the certificate that it showed. */
export interface TlsPeer {
  /** The certificate's common name; empty when there is none. */
  readonly name: string;
  /** Why the certificate is not believed; `undefined`: it is. */
  readonly fault: string | undefined;
  /** Start of the certificate's validity, in milliseconds since 1970. */
  readonly validFrom?: number;
  /** Whether the certificate is for this DNS name. */
  isFor(name: string): boolean;
}

/** What became of a handshake: one of the two, once. */
export interface TlsOutcome {
  onSecure(socket: TLSSocket, peer: TlsPeer): void;
  onFailed(error: Error): void;
}

/**
 * Makes connections go on by TLS, at either end. Certificates are looked at and told of, but nobody is turned away for one: that is for whoever asked, who can
 * also say why to the other end. A context never changes; new certificates make a new one.
 */
export class TlsContext {
  readonly canAnswer: boolean;
  readonly #secureContext: ReturnType<typeof createSecureContext>;
  readonly #server: Server;
  readonly #grace: Grace;
  /** Handshakes under way at this end, by both ends of their connection. */
  readonly #pending = new Map<string, TlsOutcome>();

  /** Throws `config` when certificate and key cannot be used. */
  constructor({ authorities, own, minVersion, ciphers, preferOurCiphers, graceMs }: TlsContextOptions) {
    const options = {
      ca: authorities.map((authority) => Buffer.from(authority)), // nobody else: an empty list is none, not the system's
      ...(own === undefined ? {} : { cert: Buffer.from(own.cert), key: Buffer.from(own.key) }),
      minVersion,
      ciphers: anyStrength(ciphers),
      allowPartialTrustChain: true,
      honorCipherOrder: preferOurCiphers,
    };
    try {
      this.#secureContext = createSecureContext(options);
    } catch (error) {
      throw new KvorumError("config", `Failed to load cert/key pair: ${pairFault(error)}`, { cause: error });
    }
    this.#grace = { ms: graceMs, authorities: graceMs === undefined ? [] : authorities.map((authority) => new X509Certificate(authority)) };
    this.canAnswer = own !== undefined;
    // It never listens: connections are handed to it once they have begun to speak TLS.
    this.#server = new Server({ ...options, requestCert: true, rejectUnauthorized: false });
    if ("_sharedCreds" in this.#server) this.#server._sharedCreds = this.#secureContext; // its own lack `allowPartialTrustChain`
    this.#server.on("secureConnection", (socket) => this.#take(socket)?.onSecure(socket, peerOf(socket, this.#grace)));
    this.#server.on("tlsClientError", (error, socket) => this.#take(socket)?.onFailed(handshakeError(error)));
  }

  /** For the end that was called. What has been read of the connection already must have been put back. */
  answer(tcp: Socket, outcome: TlsOutcome): void {
    const ends = endsOf(tcp);
    const told = onceOf(tcp, outcome);
    this.#pending.set(ends, told);
    tcp.once("close", () => {
      setImmediate(() => {
        if (this.#pending.get(ends) === told) this.#pending.delete(ends);
      });
    });
    this.#server.emit("connection", tcp);
  }

  /** For the end that called. */
  ask(tcp: Socket, serverName: string, outcome: TlsOutcome): void {
    const { onSecure, onFailed } = onceOf(tcp, outcome);
    const socket = connect({
      socket: tcp,
      servername: serverName,
      secureContext: this.#secureContext,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined, // its own look at the name would hide what else is wrong
    });
    socket.on("error", (error) => onFailed(handshakeError(error)));
    socket.once("secureConnect", () => onSecure(socket, peerOf(socket, this.#grace)));
  }

  #take(socket: TLSSocket): TlsOutcome | undefined {
    const ends = endsOf(socket);
    const outcome = this.#pending.get(ends);
    this.#pending.delete(ends);
    return outcome;
  }
}

/** Tells an outcome once, also when the connection ends and TLS says nothing. */
function onceOf(tcp: Socket, outcome: TlsOutcome): TlsOutcome {
  let told = false;
  const once = (tell: () => void): void => {
    if (!told) {
      told = true;
      tell();
    }
  };
  const toldOnce: TlsOutcome = {
    onSecure: (socket, peer) => once(() => outcome.onSecure(socket, peer)),
    onFailed: (error) => once(() => outcome.onFailed(error)),
  };
  // In a later turn: what TLS has to say of it comes after the end of what it runs on.
  tcp.once("close", () => setImmediate(() => toldOnce.onFailed(new KvorumError("unavailable", "TLS handshake failed: connection closed"))));
  return toldOnce;
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

interface Grace {
  readonly ms: TlsContextOptions["graceMs"];
  readonly authorities: readonly X509Certificate[];
}

/** Whether nothing is wrong with a certificate but that it ended a while ago. */
function endedLately(leaf: X509Certificate, { ms, authorities }: Grace): boolean {
  const late = Date.now() - Date.parse(leaf.validTo);
  return late > 0 && late < (ms?.(leaf) ?? 0) && authorities.some((authority) => leaf.checkIssued(authority) && leaf.verify(authority.publicKey));
}

function peerOf(socket: TLSSocket, grace: Grace): TlsPeer {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return { name: "", fault: "it shows no certificate", isFor: () => false };
  return {
    name: /^CN=(.*)$/m.exec(leaf.subject)?.[1] ?? leaf.subjectAltName ?? leaf.serialNumber,
    fault: endedLately(leaf, grace) ? undefined : trustFault(socket, leaf),
    validFrom: Date.parse(leaf.validFrom),
    isFor: (name) => leaf.checkHost(name) !== undefined,
  };
}

function handshakeError(error: Error): KvorumError {
  return new KvorumError("unavailable", `TLS handshake failed: ${handshakeFault(error)}`, { cause: error });
}

function pairFault(error: unknown): string {
  const said = messageOf(error);
  return said.includes("key values mismatch") ? "tls: private key does not match public key" : said;
}
