import type { Socket } from "node:net";
import type { Clock } from "../../../../lib/platform/index.ts";
import type { ProxyBackend } from "../proxy/index.ts";
import { BACKEND_IDLE_TIMEOUT_MS, MAX_IDLE_BACKEND_CONNECTIONS } from "./limits.ts";
import { connectToTask } from "./task-socket.ts";

type Http1Protocol = "http" | "https";

/** Event handlers of the request that is currently using a pooled connection. */
export interface ConnectionUser {
  onConnect(): void;
  onData(data: Buffer): void;
  /** Called when the task has finished sending. */
  onEndOfData(): void;
  onClose(): void;
}

/**
 * A connection to a task. The socket's event listeners are registered only once, because
 * registering them for each request is slow.
 */
export class TaskConnection {
  readonly socket: Socket;
  /** The protocol and the task's ID, host and port. Another task may reuse the host and port. */
  readonly address: string;
  user: ConnectionUser | undefined;
  isConnected = false;
  /**
   * The time at which the connection was last returned to the pool, or `undefined` for a new
   * connection.
   */
  releasedAt: number | undefined;

  constructor(clock: Clock, backend: ProxyBackend, protocol: Http1Protocol) {
    const socket = connectToTask(clock, backend, protocol, () => {
      this.isConnected = true;
      this.user?.onConnect();
    });
    this.socket = socket;
    this.address = formatAddress(backend, protocol);
    socket.on("data", this.#onData);
    socket.on("end", () => this.user?.onEndOfData());
    socket.on("close", () => this.user?.onClose());
  }

  /** Stops reading, and returns the socket for use with another protocol. */
  detach(): Socket {
    return this.socket.off("data", this.#onData);
  }

  readonly #onData = (data: Buffer): void => {
    if (this.user === undefined) this.socket.destroy();
    else this.user.onData(data);
  };
}

/** Opens connections to tasks, and keeps idle ones for reuse. */
export class ConnectionPool implements Disposable {
  readonly #clock: Clock;
  readonly #sockets = new Set<Socket>();
  /** Idle connections by address, with the most recently used last. */
  readonly #idle = new Map<string, TaskConnection[]>();
  /** Runs only while there are idle connections. */
  #sweepTimer: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns an idle connection, or a new one that is still connecting. */
  acquire(backend: ProxyBackend, protocol: Http1Protocol): TaskConnection {
    const idle = this.#idle.get(formatAddress(backend, protocol)) ?? [];
    for (let connection = idle.pop(); connection !== undefined; connection = idle.pop())
      if (this.#checkUsable(connection)) return connection;

    const connection = new TaskConnection(this.#clock, backend, protocol);
    const { socket } = connection;
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    return connection;
  }

  /** Takes back a connection that can carry another request. */
  release(connection: TaskConnection): void {
    const idle = this.#idle.get(connection.address) ?? [];
    if (idle.length >= MAX_IDLE_BACKEND_CONNECTIONS) {
      connection.socket.destroy();
      return;
    }
    connection.releasedAt = this.#clock.now();
    idle.push(connection);
    this.#idle.set(connection.address, idle);
    this.#scheduleSweep();
  }

  [Symbol.dispose](): void {
    this.#sweepTimer?.[Symbol.dispose]();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Reports whether an idle connection may be reused, and closes it otherwise. */
  #checkUsable({ socket, releasedAt = 0 }: TaskConnection): boolean {
    const isUsable = socket.writable && this.#clock.now() - releasedAt < BACKEND_IDLE_TIMEOUT_MS;
    if (!isUsable) socket.destroy();
    return isUsable;
  }

  #scheduleSweep(): void {
    this.#sweepTimer ??= this.#clock.after(BACKEND_IDLE_TIMEOUT_MS, () => this.#sweep());
  }

  #sweep(): void {
    this.#sweepTimer = undefined;
    for (const [address, idle] of this.#idle) {
      const usable = idle.filter((connection) => this.#checkUsable(connection));
      if (usable.length === 0) this.#idle.delete(address);
      else this.#idle.set(address, usable);
    }
    if (this.#idle.size > 0) this.#scheduleSweep();
  }
}

function formatAddress({ taskId, host, port }: ProxyBackend, protocol: Http1Protocol): string {
  return `${protocol} ${taskId} ${host}:${port}`;
}
