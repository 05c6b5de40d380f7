import type { Socket } from "node:net";

const survivors = new WeakSet<Socket>();

/** Keeps a connection open until its response is sent, even if the HTTP server closes first. */
export function keepOpenAfterServerClose(socket: Socket): void {
  survivors.add(socket);
}

interface Closable {
  closeWhenIdle(): void;
}

/** The open connections of one server. */
export class OpenConnections {
  readonly #connections = new Map<Socket, Closable>();

  add(socket: Socket, connection: Closable): void {
    this.#connections.set(socket, connection);
    socket.on("close", () => this.#connections.delete(socket));
  }

  /** Closes idle connections now, and busy ones after their current response. */
  closeWhenIdle(): void {
    for (const connection of this.#connections.values()) connection.closeWhenIdle();
  }

  get hasSurvivors(): boolean {
    return [...this.#connections.keys()].some((socket) => survivors.has(socket));
  }

  destroyAllButSurvivors(): void {
    for (const socket of this.#connections.keys()) if (!survivors.has(socket)) socket.destroy();
  }
}
