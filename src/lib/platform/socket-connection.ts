import type { Socket } from "node:net";
import { assert } from "../util/assert.ts";
import { formatAddress } from "./dial/index.ts";
import type { Connection, ConnectionHandlers, TlsHandshake } from "./ports.ts";
import type { TlsPeer } from "./tls-context.ts";

/** A TCP connection of this machine, which can go on by TLS. */
export class SocketConnection implements Connection {
  readonly remote: string;
  readonly local: string;
  #socket: Socket;
  #handlers: ConnectionHandlers | undefined;
  #failure: Error | undefined;
  #shaking = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.remote = formatAddress(socket.remoteAddress, socket.remotePort);
    this.local = formatAddress(socket.localAddress, socket.localPort);
  }

  get buffered(): number {
    return this.#socket.writableLength;
  }

  /** Events come to these from now on. */
  open(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    this.#follow(this.#socket);
    if (!this.#shaking) this.#listen();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#shaking || this.#socket.destroyed || this.#socket.writableEnded) return false; // onClose tells, or told
    return this.#socket.write(bytes);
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

  secure({ context, first, serverName, onSecure }: TlsHandshake): void {
    assert(!this.#shaking, "a connection changes to TLS once");
    const tcp = this.#socket;
    this.#shaking = true;
    for (const event of ["data", "drain", "end"]) tcp.removeAllListeners(event);
    const outcome = {
      onSecure: (socket: Socket, peer: TlsPeer) => {
        this.#socket = socket;
        this.#shaking = false;
        this.#follow(socket);
        onSecure(peer);
        this.#listen();
      },
      onFailed: (error: Error) => {
        this.#shaking = false;
        this.#failure ??= error;
        if (tcp.closed) this.#handlers?.onClose(this.#failure);
        else tcp.destroy();
      },
    };
    if (first === undefined) context.ask(tcp, serverName, outcome);
    else {
      tcp.pause();
      tcp.unshift(first);
      context.answer(tcp, outcome);
    }
  }

  #follow(socket: Socket): void {
    socket.on("error", (error) => {
      this.#failure ??= error;
    });
    socket.on("close", () => {
      if (socket === this.#socket && !this.#shaking) this.#handlers?.onClose(this.#failure);
    });
  }

  #listen(): void {
    const socket = this.#socket;
    const handlers = this.#handlers;
    if (handlers === undefined) return;
    socket.on("data", (bytes: Buffer) => handlers.onData(bytes));
    socket.on("drain", () => handlers.onDrain?.());
    socket.on("end", () => (handlers.onEnd === undefined ? socket.end() : handlers.onEnd()));
  }
}
