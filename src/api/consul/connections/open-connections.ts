import type { Socket } from "node:net";

const survivors = new WeakSet<Socket>();

/** Keeps a connection open until its response is sent, even if the HTTP server closes first. */
export function keepOpenAfterServerClose(socket: Socket): void {
  survivors.add(socket);
}

/** The open connections of one server. */
export class OpenConnections {
  readonly #sockets = new Set<Socket>();

  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
  }

  get hasSurvivors(): boolean {
    return [...this.#sockets].some((socket) => survivors.has(socket));
  }

  destroyAllButSurvivors(): void {
    for (const socket of this.#sockets) if (!survivors.has(socket)) socket.destroy();
  }
}
