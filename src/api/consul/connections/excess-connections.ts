import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Clock } from "../../../lib/platform/index.ts";

/** Minimum idle time before eviction, so that a request in transit is not lost. */
const MIN_EVICTION_IDLE_MS = 1_000;
/** Excess connections that wait for their 429, and for how long. Others are closed at once. */
const MAX_REFUSED_CONNECTIONS = 512;
const REFUSAL_TIMEOUT_MS = 5_000;

/**
 * Handles a connection above a client's limit, by evicting an idle one or responding with 429. The
 * limit counts TCP sockets, while requests may arrive on the TLS sockets that wrap them.
 */
export class ExcessConnections {
  readonly #clock: Clock;
  readonly #tcpSockets = new WeakMap<Socket, Socket>();
  readonly #tlsSockets = new WeakMap<Socket, Socket>();
  readonly #idleSince = new WeakMap<Socket, number | undefined>();
  /** The limit that each refused connection exceeded. */
  readonly #refused = new Map<Socket, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Pairs the TLS sockets of an HTTPS server with their TCP sockets. */
  watchHandshakes(server: Pick<Server, "prependListener">): void {
    const byPeer = new Map<string, Socket>();
    server.prependListener("connection", (socket: Socket) => {
      const peer = formatPeer(socket);
      byPeer.set(peer, socket);
      socket.once("close", () => byPeer.delete(peer));
    });
    server.prependListener("secureConnection", (secure: Socket) => {
      const socket = byPeer.get(formatPeer(secure));
      if (socket === undefined) return;
      this.#tcpSockets.set(secure, socket);
      this.#tlsSockets.set(socket, secure);
    });
  }

  markBusy(socket: Socket): void {
    this.#idleSince.set(socket, undefined);
  }

  markIdle(socket: Socket): void {
    this.#idleSince.set(socket, this.#clock.now());
  }

  /** Closes one connection that is idle after a response. Returns false if there is none. */
  evictIdle(tcpSockets: Iterable<Socket>): boolean {
    const now = this.#clock.now();
    for (const tcpSocket of tcpSockets) {
      const socket = this.#tlsSockets.get(tcpSocket) ?? tcpSocket;
      const idleMs = now - (this.#idleSince.get(socket) ?? now);
      if (idleMs < MIN_EVICTION_IDLE_MS || socket.destroyed || socket.writableLength > 0) continue;
      socket.destroy();
      return true;
    }
    return false;
  }

  /** Keeps a connection open only long enough to respond with 429. */
  refuse(tcpSocket: Socket, limit: number): void {
    if (this.#refused.size >= MAX_REFUSED_CONNECTIONS) {
      tcpSocket.destroy();
      return;
    }
    this.#refused.set(tcpSocket, limit);
    const timeout = this.#clock.after(REFUSAL_TIMEOUT_MS, () => tcpSocket.destroy());
    tcpSocket.once("close", () => {
      timeout[Symbol.dispose]();
      this.#refused.delete(tcpSocket);
    });
  }

  /** Takes over a connection if it was refused. Returns false if it should be served. */
  respondIfRefused(socket: Socket): boolean {
    const limit = this.#refused.get(this.#tcpSockets.get(socket) ?? socket);
    if (limit === undefined) return false;
    const reason = `Too many connections: limits.http_max_conns_per_client is ${limit}`;
    const head = [
      "HTTP/1.1 429 Too Many Requests",
      "Connection: close",
      "Retry-After: 1",
      "Content-Type: text/plain; charset=utf-8",
      `Content-Length: ${reason.length}`,
    ];
    socket.on("error", () => socket.destroy());
    socket.once("end", () => socket.end());
    // Clients discard a response that precedes their request. The rest of the request is read and
    // dropped, because closing with unread data would reset the connection.
    socket.once("data", () => socket.end(`${head.join("\r\n")}\r\n\r\n${reason}`).resume());
    return true;
  }
}

function formatPeer({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
