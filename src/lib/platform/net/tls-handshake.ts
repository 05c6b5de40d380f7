// The parts of a TLS handshake that are the same for certificates and for pre-shared keys.
import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import { KvorumError } from "../../util/errors.ts";
import { describeHandshakeError } from "../dial/index.ts";

/** The peer's identity, taken from its certificate or its pre-shared key. */
export interface TlsPeer {
  /** The certificate's common name, or empty if the peer presented no certificate. */
  readonly name: string;
  /** Why the certificate is not trusted, or `undefined` if it is. */
  readonly verifyError: string | undefined;
  /** Start of the certificate's validity, in milliseconds since 1970. */
  readonly validFrom?: number;
  /** The ID of the pre-shared key that the peer has proved to know. */
  readonly keyId?: string;
  /** A secret that only the two ends of this TLS session share (RFC 9266). */
  readonly channelBinding?: Uint8Array;
  /** Reports whether the certificate is valid for this DNS name. */
  isFor(name: string): boolean;
}

/** Handshake callbacks. Exactly one of them is called, once. */
export interface TlsHandshakeCallbacks {
  onSecure(socket: TLSSocket, peer: TlsPeer): void;
  onFailed(error: Error): void;
}

export const PEER_WITHOUT_CERTIFICATE: TlsPeer = {
  name: "",
  verifyError: "it shows no certificate",
  isFor: () => false,
};

/** Upgrades connections to TLS, as client or server. */
export interface TlsHandshaker {
  /** The caller must first unshift any bytes that it has already read. */
  handshakeAsServer(tcp: Socket, outcome: TlsHandshakeCallbacks): void;
  handshakeAsClient(tcp: Socket, serverName: string, outcome: TlsHandshakeCallbacks): void;
}

/** Runs the server side of handshakes on a TLS server that never listens. */
export class TlsAcceptor {
  readonly #server: Server;
  /** Handshakes in progress, keyed by the connection's endpoints. */
  readonly #pending = new Map<string, TlsHandshakeCallbacks>();

  constructor(server: Server, identify: (socket: TLSSocket) => TlsPeer) {
    this.#server = server;
    server.on("secureConnection", (socket) =>
      this.#take(socket)?.onSecure(socket, identify(socket)),
    );
    server.on("tlsClientError", (error, socket) =>
      this.#take(socket)?.onFailed(createHandshakeError(error)),
    );
  }

  accept(tcp: Socket, outcome: TlsHandshakeCallbacks): void {
    const key = getConnectionKey(tcp);
    const reported = reportOnce(tcp, outcome);
    this.#pending.set(key, reported);
    tcp.once("close", () => {
      setImmediate(() => {
        if (this.#pending.get(key) === reported) this.#pending.delete(key);
      });
    });
    this.#server.emit("connection", tcp);
  }

  #take(socket: TLSSocket): TlsHandshakeCallbacks | undefined {
    const key = getConnectionKey(socket);
    const outcome = this.#pending.get(key);
    this.#pending.delete(key);
    return outcome;
  }
}

/**
 * Wraps the callbacks so that exactly one is called, even if the connection closes without a TLS
 * event.
 */
export function reportOnce(tcp: Socket, outcome: TlsHandshakeCallbacks): TlsHandshakeCallbacks {
  let reported = false;
  const once = (report: () => void): void => {
    if (!reported) {
      reported = true;
      report();
    }
  };
  const guarded: TlsHandshakeCallbacks = {
    onSecure: (socket, peer) => once(() => outcome.onSecure(socket, peer)),
    onFailed: (error) => once(() => outcome.onFailed(error)),
  };
  // Defer by one tick, because a more specific TLS error arrives after the TCP close event.
  tcp.once("close", () =>
    setImmediate(() =>
      guarded.onFailed(new KvorumError("unavailable", "TLS handshake failed: connection closed")),
    ),
  );
  return guarded;
}

function getConnectionKey({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

export function createHandshakeError(error: Error): KvorumError {
  return new KvorumError("unavailable", `TLS handshake failed: ${describeHandshakeError(error)}`, {
    cause: error,
  });
}
