import { connect, createServer, type Server, type Socket } from "node:net";
import { type Clock, formatAddress, type HostPort, keepAlive } from "../../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import { ACCEPT_BACKLOG, CONNECT_MS, QUIET_MS } from "./limits.ts";
import type { Ends } from "./proxy-header.ts";
import type { Relay, RelayCounts, RelayPort, RelayPortOptions } from "./relay.ts";

export interface NodeRelayOptions extends RelayPortOptions {
  readonly clock: Clock;
}

/** Listens on a published TCP port and creates a relay for each connection. */
export class NodePort implements RelayPort {
  readonly #server: Server;

  private constructor(options: NodeRelayOptions) {
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, (client) => options.onClient(new NodeRelay(client, options)));
  }

  /** Rejects with `unavailable` when the port is taken. */
  static async open({ host, port }: HostPort, options: NodeRelayOptions): Promise<NodePort> {
    const opened = new NodePort(options);
    const server = opened.#server;
    await new Promise<void>((resolve, reject) => {
      server.once("error", (error) => {
        reject(new KvorumError("unavailable", `Cannot listen on ${formatAddress(host, port)}: ${messageOf(error)}`, { cause: error }));
      });
      server.listen({ host, port, backlog: ACCEPT_BACKLOG }, resolve);
    });
    server.removeAllListeners("error");
    server.on("error", () => undefined); // an accept that failed concerns one client, who sees it
    return opened;
  }

  get address(): string {
    const bound = this.#server.address();
    return typeof bound === "object" && bound !== null ? formatAddress(bound.address, bound.port) : "";
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }
}

class NodeRelay implements Relay {
  readonly #clock: Clock;
  readonly #client: Socket;
  #task: Socket | undefined;
  #asked = false;
  #movedAt = 0;

  constructor(client: Socket, { clock, onClosed }: NodeRelayOptions) {
    this.#clock = clock;
    this.#client = client;
    client.on("error", () => undefined); // its end is what counts
    client.once("close", () => onClosed(this));
  }

  get ends(): Ends {
    const { remoteAddress = "", remotePort = 0, localAddress = "", localPort = 0 } = this.#client;
    return { from: { host: remoteAddress, port: remotePort }, to: { host: localAddress, port: localPort } };
  }

  get isClosed(): boolean {
    return this.#client.destroyed;
  }

  get isBusy(): boolean {
    return this.#asked || this.#clock.now() - this.#movedAt < QUIET_MS;
  }

  async join(to: HostPort, { first, counts }: { readonly first: Buffer | undefined; readonly counts: RelayCounts }): Promise<boolean> {
    this.#movedAt = this.#clock.now(); // the task is about to be asked
    const task = await this.#connect(to);
    if (task === undefined || this.#client.destroyed) {
      task?.destroy();
      return false;
    }
    this.#task = task;
    this.#movedAt = this.#clock.now();
    if (first !== undefined) task.write(first);
    keepAlive(this.#client);
    pass(this.#client, task, (count) => {
      this.#moved({ asked: true });
      counts.received(count);
    });
    pass(task, this.#client, (count) => {
      this.#moved({ asked: false });
      counts.sent(count);
    });
    this.#client.resume();
    return true;
  }

  reset(): void {
    this.#client.resetAndDestroy();
    this.#task?.destroy();
  }

  #moved({ asked }: { readonly asked: boolean }): void {
    this.#asked = asked;
    this.#movedAt = this.#clock.now();
  }

  /** `undefined`: it does not answer. */
  #connect({ host, port }: HostPort): Promise<Socket | undefined> {
    return new Promise((resolve) => {
      const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
      const late = this.#clock.after(CONNECT_MS, () => socket.destroy());
      socket.on("error", () => undefined); // told by its close
      const failed = (): void => {
        late[Symbol.dispose]();
        resolve(undefined);
      };
      socket.once("close", failed);
      socket.once("connect", () => {
        late[Symbol.dispose]();
        socket.off("close", failed);
        keepAlive(socket);
        resolve(socket);
      });
    });
  }
}

function pass(from: Socket, to: Socket, moved: (count: number) => void): void {
  from.on("data", (bytes: Buffer) => {
    moved(bytes.length);
    if (!to.write(bytes)) from.pause();
  });
  to.on("drain", () => from.resume());
  from.on("end", () => to.end());
  from.on("error", () => to.resetAndDestroy());
  from.on("close", () => {
    if (!from.readableEnded) to.destroy();
  });
}
