import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { connect, createSecureContext, Server, type TLSSocket } from "node:tls";
import { assert } from "../../util/assert.ts";
import {
  createHandshakeError,
  PEER_WITHOUT_CERTIFICATE,
  reportOnce,
  TlsAcceptor,
  type TlsHandshakeCallbacks,
  type TlsHandshaker,
  type TlsPeer,
} from "./tls-handshake.ts";

export interface PresharedKey {
  /** The name under which a client offers the key. It is sent unencrypted. */
  readonly id: string;
  readonly secret: Uint8Array;
}

const TLS_OPTIONS = {
  minVersion: "TLSv1.3",
  // Node uses a pre-shared key only with SHA-256 suites.
  ciphers: "TLS_AES_128_GCM_SHA256",
  // With no certificate and no trusted CA, only a key can complete a handshake.
  ca: [],
  // A session ticket would outlive the removal of its key.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const satisfies Parameters<typeof createSecureContext>[0];

/**
 * Upgrades connections to TLS 1.3, in which both ends prove that they know a pre-shared key. A
 * client offers the first key, and a server accepts any of them. The handshake fails otherwise.
 */
export class PskContext implements TlsHandshaker {
  readonly keys: readonly PresharedKey[];
  readonly #secureContext = createSecureContext(TLS_OPTIONS);
  #acceptor: TlsAcceptor | undefined;

  constructor(keys: readonly PresharedKey[]) {
    this.keys = keys;
  }

  handshakeAsServer(tcp: Socket, outcome: TlsHandshakeCallbacks): void {
    this.#acceptor ??= this.#createAcceptor();
    this.#acceptor.accept(tcp, outcome);
  }

  handshakeAsClient(tcp: Socket, serverName: string, outcome: TlsHandshakeCallbacks): void {
    const [key] = this.keys;
    assert(key !== undefined, "a client has a key to offer");
    const { onSecure, onFailed } = reportOnce(tcp, outcome);
    const socket = connect({
      socket: tcp,
      servername: serverName,
      secureContext: this.#secureContext,
      // Explicit, because an environment variable can change the default.
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ identity: key.id, psk: key.secret }),
    });
    socket.on("error", (error) => onFailed(createHandshakeError(error)));
    socket.once("secureConnect", () => onSecure(socket, identifyKeyHolder(key.id)));
  }

  #createAcceptor(): TlsAcceptor {
    const offeredIds = new WeakMap<TLSSocket, string>();
    const server = new Server({
      ...TLS_OPTIONS,
      pskCallback: (socket, id) => {
        const key = this.keys.find((each) => each.id === id);
        if (key !== undefined) offeredIds.set(socket, id);
        return key?.secret ?? null;
      },
    });
    return new TlsAcceptor(server, (socket) => identifyKeyHolder(offeredIds.get(socket)));
  }
}

export function identifyKeyHolder(keyId: string | undefined): TlsPeer {
  return { ...PEER_WITHOUT_CERTIFICATE, ...(keyId !== undefined && { keyId }) };
}
