import type { Clock, DatagramSocket, HostPort, Network, Sender } from "../../../lib/platform/index.ts";
import { formatAddress } from "../../../lib/platform/index.ts";
import { inBackground } from "../../../lib/util/background.ts";
import type { Backend } from "./balancer.ts";
import { maxUdpClients, maxUdpWaiting, UDP_IDLE_MS } from "./limits.ts";
import type { Route } from "./route.ts";

/** One client, whose datagrams go to the same task as long as it has any. */
interface Client {
  readonly backend: Backend;
  /** The end from which the task hears this client alone; `undefined` until it is open. */
  socket: DatagramSocket | undefined;
  /** Datagrams that came before. */
  readonly waiting: Buffer[];
  usedAt: number;
}

export interface UdpPortOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly route: Route;
}

/** A published UDP port of this node. */
export class UdpPort implements AsyncDisposable {
  readonly #with: UdpPortOptions;
  readonly #clients = new Map<string, Client>();
  #socket: DatagramSocket | undefined;
  #sweep: Disposable | undefined;

  private constructor(options: UdpPortOptions) {
    this.#with = options;
    this.#lookLater();
  }

  /** Rejects with `unavailable` when the port is taken. */
  static async open({ host, port }: HostPort, options: UdpPortOptions): Promise<UdpPort> {
    const opened = new UdpPort(options);
    const handlers = { onMessage: (bytes: Buffer, from: Sender) => opened.#take(bytes, from), onSendFailed: () => undefined };
    try {
      opened.#socket = await options.network.bindDatagrams(formatAddress(host, port), handlers, { answers: true, maxBytes: 65_535 });
      return opened;
    } catch (error) {
      await opened[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sweep?.[Symbol.dispose]();
    await this.#socket?.[Symbol.asyncDispose]();
    for (const key of [...this.#clients.keys()]) this.#forget(key);
  }

  #take(bytes: Buffer, from: Sender): void {
    const { clock, route } = this.#with;
    const key = formatAddress(from.host, from.port);
    const client = this.#clientAt(key, from);
    if (client === undefined) {
      route.meters.failures.add(1);
      return;
    }
    client.usedAt = clock.now();
    route.meters.received.add(bytes.length);
    if (client.socket !== undefined) client.socket.send(bytes, client.backend);
    else if (client.waiting.length < maxUdpWaiting) client.waiting.push(bytes);
  }

  /** `undefined`: there is no task, or no room for another client. */
  #clientAt(key: string, from: Sender): Client | undefined {
    const { clock, network, route } = this.#with;
    const known = this.#clients.get(key);
    if (known !== undefined && route.balancer.backends.some(({ taskId }) => taskId === known.backend.taskId)) return known;
    this.#forget(key);
    const backend = this.#clients.size < maxUdpClients ? route.balancer.next() : undefined;
    if (backend === undefined) return undefined;
    const client: Client = { backend, socket: undefined, waiting: [], usedAt: clock.now() };
    this.#clients.set(key, client);
    route.meters.connections.add(1);
    const handlers = {
      onMessage: (bytes: Buffer, { host, port }: Sender) => {
        if (host !== backend.host || port !== backend.port) return; // a stranger
        client.usedAt = clock.now();
        route.meters.sent.add(bytes.length);
        this.#socket?.send(bytes, from);
      },
      onSendFailed: () => undefined, // as on any way through a network
    };
    const opening = network.bindDatagrams(backend.host.includes(":") ? "[::]:0" : "0.0.0.0:0", handlers).then(async (socket) => {
      if (this.#clients.get(key) !== client) return socket[Symbol.asyncDispose]();
      client.socket = socket;
      for (const bytes of client.waiting.splice(0)) socket.send(bytes, backend);
    });
    inBackground(opening, () => this.#forget(key));
    return client;
  }

  #forget(key: string): void {
    const client = this.#clients.get(key);
    this.#clients.delete(key);
    if (client?.socket !== undefined) inBackground(Promise.resolve(client.socket[Symbol.asyncDispose]()), () => undefined);
  }

  #lookLater(): void {
    const { clock } = this.#with;
    this.#sweep = clock.after(UDP_IDLE_MS / 2, () => {
      for (const [key, { usedAt }] of [...this.#clients]) if (clock.now() - usedAt > UDP_IDLE_MS) this.#forget(key);
      this.#lookLater();
    });
  }
}
