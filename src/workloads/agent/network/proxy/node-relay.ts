import { connect, createServer, type Server, type Socket } from "node:net";
import { type Clock, enableTcpKeepAlive, type HostPort } from "../../../../lib/platform/index.ts";
import { CONNECT_TIMEOUT_MS, CONNECTION_IDLE_MS } from "./limits.ts";
import type { ConnectionEndpoints } from "./proxy-header.ts";

/** Byte counters of a relay. */
export interface RelayByteCounter {
  /** Bytes from the client to the task. */
  received(bytes: number): void;
  sent(bytes: number): void;
}

/** Creates a server for a published TCP port, whose sockets suit a `ProxiedConnection`. */
export function createRelayServer(onClient: (client: Socket) => void): Server {
  return createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, onClient);
}

/**
 * A client connection and, after `join`, its connection to a task. Data flows in both directions
 * with backpressure, and half-close is supported. If either connection fails, the other is reset.
 */
export class ProxiedConnection {
  readonly #clock: Clock;
  readonly #client: Socket;
  #task: Socket | undefined;
  #awaitingResponse = false;
  #lastActivityAt = 0;

  constructor(client: Socket, clock: Clock) {
    this.#clock = clock;
    this.#client = client;
    client.on("error", () => undefined); // handled by the close event
  }

  /** Addresses of the client's connection. */
  get ends(): ConnectionEndpoints {
    const { remoteAddress = "", remotePort = 0, localAddress = "", localPort = 0 } = this.#client;
    return {
      from: { host: remoteAddress, port: remotePort },
      to: { host: localAddress, port: localPort },
    };
  }

  get isClosed(): boolean {
    return this.#client.destroyed;
  }

  /** Whether the client is waiting for a response or still receiving one. */
  get isBusy(): boolean {
    return this.#awaitingResponse || this.#clock.now() - this.#lastActivityAt < CONNECTION_IDLE_MS;
  }

  /**
   * Connects to a task and sends `first` before any client data. Resolves with `false` if the task
   * does not accept. No client data has been read at that point, so the caller can try another
   * task.
   */
  async join(
    to: HostPort,
    { first, counts }: { readonly first: Buffer | undefined; readonly counts: RelayByteCounter },
  ): Promise<boolean> {
    this.#awaitingResponse = true; // count the relay as busy while it connects
    const task = await this.#connect(to);
    this.#awaitingResponse = false;
    if (task === undefined || this.#client.destroyed) {
      task?.destroy();
      return false;
    }
    this.#task = task;
    this.#lastActivityAt = this.#clock.now();
    if (first !== undefined) task.write(first);
    enableTcpKeepAlive(this.#client);
    pipeSocket(this.#client, task, (count) => {
      this.#recordActivity({ fromClient: true });
      counts.received(count);
    });
    pipeSocket(task, this.#client, (count) => {
      this.#recordActivity({ fromClient: false });
      counts.sent(count);
    });
    this.#client.resume();
    return true;
  }

  /** Aborts both connections. */
  reset(): void {
    resetSocket(this.#client);
    this.#task?.destroy();
  }

  #recordActivity({ fromClient }: { readonly fromClient: boolean }): void {
    this.#awaitingResponse = fromClient;
    this.#lastActivityAt = this.#clock.now();
  }

  /** Connects to a task. Resolves with `undefined` on failure or timeout. */
  #connect({ host, port }: HostPort): Promise<Socket | undefined> {
    return new Promise((resolve) => {
      const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
      const timeout = this.#clock.after(CONNECT_TIMEOUT_MS, () => socket.destroy());
      socket.on("error", () => undefined); // handled by the close event
      const failed = (): void => {
        timeout[Symbol.dispose]();
        resolve(undefined);
      };
      socket.once("close", failed);
      socket.once("connect", () => {
        timeout[Symbol.dispose]();
        socket.off("close", failed);
        enableTcpKeepAlive(socket);
        resolve(socket);
      });
    });
  }
}

/**
 * Aborts a connection with a TCP reset. A socket with a pending shutdown is closed without a reset,
 * because the reset would fail and Node.js would leak the handle and never exit.
 */
function resetSocket(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}

function pipeSocket(from: Socket, to: Socket, onBytes: (count: number) => void): void {
  from.on("data", (bytes: Buffer) => {
    onBytes(bytes.length);
    if (!to.write(bytes)) from.pause();
  });
  to.on("drain", () => from.resume());
  from.on("end", () => to.end());
  from.on("error", () => resetSocket(to));
  from.on("close", () => {
    if (!from.readableEnded) to.destroy();
  });
}
