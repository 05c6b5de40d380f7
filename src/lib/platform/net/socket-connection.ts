import type { Socket } from "node:net";
import { assert } from "../../util/assert.ts";
import { formatAddress } from "../dial/index.ts";
import type {
  Connection,
  ConnectionHandlers,
  LinkQuality,
  TlsHandshakeOptions,
} from "../interfaces.ts";
import { enableSharedReadBuffer } from "../internals/shared-read-buffer.ts";
import { getAcceptingServer } from "../internals/socket.ts";
import { type ConnectionOwner, getConnectionOwner, getListenerOwner } from "./connection-owner.ts";
import { LinkMeter } from "./link-meter.ts";
import type { TlsPeer } from "./tls-handshake.ts";

/** A TCP connection that can be upgraded to TLS. */
export class SocketConnection implements Connection {
  readonly remote: string;
  readonly local: string;
  #socket: Socket;
  #handlers: ConnectionHandlers | undefined;
  #failure: Error | undefined;
  #isHandshaking = false;
  #meter: LinkMeter | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.remote = formatAddress(socket.remoteAddress, socket.remotePort);
    this.local = formatAddress(socket.localAddress, socket.localPort);
  }

  get buffered(): number {
    return this.#socket.writableLength;
  }

  /** Starts delivering events to `handlers`. */
  open(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    this.#watchClose(this.#socket);
    if (!this.#isHandshaking) this.#listen();
  }

  write(bytes: Uint8Array): boolean {
    // Closure is reported through onClose.
    if (this.#isHandshaking || this.#socket.destroyed || this.#socket.writableEnded) return false;
    return this.#socket.write(bytes);
  }

  writeChunks(chunks: readonly Uint8Array[]): boolean {
    let hasRoom = true;
    this.#socket.cork();
    for (const chunk of chunks) hasRoom = this.write(chunk);
    this.#socket.uncork();
    return hasRoom;
  }

  measureLink(now: number): LinkQuality | undefined {
    this.#meter ??= new LinkMeter();
    return this.#meter.measure(this.#socket, now);
  }

  identifyOwner(): Promise<ConnectionOwner> {
    const socket = this.#socket;
    return getAcceptingServer(socket) ? getConnectionOwner(socket) : getListenerOwner(socket);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  secure({ context, first, serverName, onSecure }: TlsHandshakeOptions): void {
    assert(!this.#isHandshaking, "only one TLS handshake may run on a connection");
    const tcp = this.#socket;
    this.#isHandshaking = true;
    for (const event of ["data", "drain", "end"]) tcp.removeAllListeners(event);
    // A peer that closes its side during the handshake has given up.
    const { allowHalfOpen } = tcp;
    tcp.allowHalfOpen = false;
    const outcome = {
      onSecure: (socket: Socket, peer: TlsPeer) => {
        socket.allowHalfOpen = allowHalfOpen;
        this.#socket = socket;
        this.#isHandshaking = false;
        this.#watchClose(socket);
        onSecure(peer);
        this.#listen();
        this.#bypassStream(socket);
      },
      onFailed: (error: Error) => {
        this.#isHandshaking = false;
        this.#failure ??= error;
        if (tcp.closed) this.#handlers?.onClose(this.#failure);
        else tcp.destroy();
      },
    };
    if (first === undefined) context.handshakeAsClient(tcp, serverName, outcome);
    else {
      tcp.pause();
      tcp.unshift(first);
      context.handshakeAsServer(tcp, outcome);
    }
  }

  /** Delivers data without allocating a buffer and a tick callback for each read. */
  #bypassStream(socket: Socket): void {
    enableSharedReadBuffer(socket, (shared) => {
      // TLS delivers the records that it has already read even after a pause.
      if (socket.readableLength > 0 || socket.isPaused()) socket.push(Buffer.from(shared));
      else if (this.#handlers?.onBorrowedData !== undefined) this.#handlers.onBorrowedData(shared);
      else this.#handlers?.onData(Buffer.from(shared));
      return true;
    });
  }

  #watchClose(socket: Socket): void {
    socket.on("error", (error) => {
      this.#failure ??= error;
    });
    socket.on("close", () => {
      if (socket === this.#socket && !this.#isHandshaking) this.#handlers?.onClose(this.#failure);
    });
  }

  #listen(): void {
    const socket = this.#socket;
    const handlers = this.#handlers;
    if (handlers === undefined) return;
    socket.on("data", (bytes: Buffer) => handlers.onData(bytes));
    // The first bytes may start a TLS handshake, which takes over the socket's reads.
    if (handlers.onBorrowedData !== undefined && !("encrypted" in socket))
      socket.once("data", () => this.#isHandshaking || this.#bypassStream(socket));
    socket.on("drain", () => handlers.onDrain?.());
    socket.on("end", () => (handlers.onEnd === undefined ? socket.end() : handlers.onEnd()));
  }
}
