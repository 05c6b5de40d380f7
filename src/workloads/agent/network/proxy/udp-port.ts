import type {
  Clock,
  DatagramPeer,
  DatagramSocket,
  HostPort,
  Network,
} from "../../../../lib/platform/index.ts";
import { formatAddress } from "../../../../lib/platform/index.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import type { ProxyBackend } from "./balancer.ts";
import { isClientAllowed, type PublishedPortRoute } from "./route.ts";

/** Idle timeout of a UDP session. The client's next datagram may then go to another task. */
const UDP_IDLE_TIMEOUT_MS = 60_000;
/** Maximum number of concurrent clients per UDP port. Each uses one file descriptor. */
const MAX_UDP_CLIENTS = 4_096;
/**
 * Maximum number of datagrams queued for a new client while its upstream socket opens, which takes
 * one event-loop tick.
 */
const MAX_PENDING_DATAGRAMS = 16;

/** A UDP session. All datagrams of a client go to the same task while the session is active. */
interface Client {
  readonly backend: ProxyBackend;
  /** The upstream socket dedicated to this client, or `undefined` until it is open. */
  socket: DatagramSocket | undefined;
  /** Datagrams received before the upstream socket opened. */
  readonly waiting: Buffer[];
  usedAt: number;
}

export interface UdpPortProxyOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly route: PublishedPortRoute;
}

/** A published UDP port on this node. */
export class UdpPortProxy implements AsyncDisposable {
  readonly #options: UdpPortProxyOptions;
  readonly #clients = new Map<string, Client>();
  #socket: DatagramSocket | undefined;
  #sweep: Disposable | undefined;

  private constructor(options: UdpPortProxyOptions) {
    this.#options = options;
    this.#scheduleSweep();
  }

  /** Rejects with code `unavailable` if the port is in use. */
  static async open({ host, port }: HostPort, options: UdpPortProxyOptions): Promise<UdpPortProxy> {
    const opened = new UdpPortProxy(options);
    const handlers = {
      onMessage: (bytes: Buffer, from: DatagramPeer) => opened.#handleDatagram(bytes, from),
      onSendFailed: () => undefined,
    };
    try {
      opened.#socket = await options.network.bindDatagrams(formatAddress(host, port), handlers, {
        repliesOnly: true,
        maxBytes: 65_535,
      });
      return opened;
    } catch (error) {
      await opened[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sweep?.[Symbol.dispose]();
    await this.#socket?.[Symbol.asyncDispose]();
    for (const key of [...this.#clients.keys()]) this.#removeClient(key);
  }

  #handleDatagram(bytes: Buffer, from: DatagramPeer): void {
    const { clock, route } = this.#options;
    if (route.allow !== undefined && !isClientAllowed(route.allow, from.host)) return;
    const key = formatAddress(from.host, from.port);
    const client = this.#getOrCreateClient(key, from);
    if (client === undefined) {
      route.metrics.failures.add(1);
      return;
    }
    client.usedAt = clock.now();
    route.metrics.received.add(bytes.length);
    if (client.socket !== undefined) client.socket.send(bytes, client.backend);
    else if (client.waiting.length < MAX_PENDING_DATAGRAMS) client.waiting.push(bytes);
  }

  /**
   * Returns the client's session, creating it if needed. Returns `undefined` if there is no task or
   * the client limit is reached.
   */
  #getOrCreateClient(key: string, from: DatagramPeer): Client | undefined {
    const { clock, network, route } = this.#options;
    const known = this.#clients.get(key);
    if (
      known !== undefined &&
      route.balancer.backends.some(({ taskId }) => taskId === known.backend.taskId)
    )
      return known;
    this.#removeClient(key);
    const backend =
      this.#clients.size < MAX_UDP_CLIENTS ? route.balancer.nextFor(from.host) : undefined;
    if (backend === undefined) return undefined;
    const client: Client = { backend, socket: undefined, waiting: [], usedAt: clock.now() };
    this.#clients.set(key, client);
    route.metrics.connections.add(1);
    const handlers = {
      onMessage: (bytes: Buffer, { host, port }: DatagramPeer) => {
        // ignore datagrams from other senders
        if (host !== backend.host || port !== backend.port) return;
        client.usedAt = clock.now();
        route.metrics.sent.add(bytes.length);
        this.#socket?.send(bytes, from);
      },
      onSendFailed: () => undefined, // UDP tolerates packet loss
    };
    const opening = network
      .bindDatagrams(backend.host.includes(":") ? "[::]:0" : "0.0.0.0:0", handlers)
      .then(async (socket) => {
        if (this.#clients.get(key) !== client) return socket[Symbol.asyncDispose]();
        client.socket = socket;
        for (const bytes of client.waiting.splice(0)) socket.send(bytes, backend);
      });
    runInBackground(opening, () => this.#removeClient(key));
    return client;
  }

  #removeClient(key: string): void {
    const client = this.#clients.get(key);
    this.#clients.delete(key);
    if (client?.socket !== undefined)
      runInBackground(Promise.resolve(client.socket[Symbol.asyncDispose]()), () => undefined);
  }

  #scheduleSweep(): void {
    const { clock } = this.#options;
    this.#sweep = clock.after(UDP_IDLE_TIMEOUT_MS / 2, () => {
      for (const [key, { usedAt }] of [...this.#clients])
        if (clock.now() - usedAt > UDP_IDLE_TIMEOUT_MS) this.#removeClient(key);
      this.#scheduleSweep();
    });
  }
}
