import {
  type Clock,
  type Connection,
  type ConnectionHandlers,
  type Listener,
  type Logger,
  type Network,
  parseAddress,
} from "../../../../lib/platform/index.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { addToCount } from "../../../../lib/util/collections/maps.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { API_RELAY_PORT } from "../../../../model/workload/index.ts";

/** How long the relay to the Kubernetes API waits for one server to accept a connection. */
const API_CONNECT_TIMEOUT_MS = 2_000;
/** How long that relay tries a server last after it has failed. */
const API_SERVER_PENALTY_MS = 10_000;
/** Each watch needs a connection. The limit keeps one pod from using all of the agent's sockets. */
const MAX_API_CONNECTIONS_PER_CLIENT = 512;

export interface ApiRelayOptions {
  /** Listens in the overlay namespace, and connects from the host. */
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The virtual IP of the Kubernetes API, and its servers as `ip:port`. */
export interface ApiRoute {
  readonly address: string;
  readonly servers: readonly string[];
}

/**
 * Relays the connections of pods to the Kubernetes API. It does not terminate TLS. A connection
 * goes to the next server that accepts it, so the loss of a server fails only its open connections.
 */
export class ApiRelay implements AsyncDisposable {
  readonly #options: ApiRelayOptions;
  #route: ApiRoute | undefined;
  #listener: Promise<Listener | undefined> | undefined;
  /** The server of each relayed connection, by the connection to it. */
  readonly #upstreams = new Map<Connection, string>();
  /** The number of open connections of each client address. */
  readonly #clients = new Map<string, number>();
  /** The monotonic time until which a server is tried last. */
  readonly #avoidedUntil = new Map<string, number>();
  #turn = 0;
  #isClosed = false;

  constructor(options: ApiRelayOptions) {
    this.#options = options;
  }

  /** Sets the servers, and starts listening if necessary. A failure is retried on the next call. */
  setRoute(route: ApiRoute | undefined): void {
    this.#route = route;
    if (route === undefined || this.#isClosed) return;
    // A server that lost power closes nothing, and its watches would stay silent for minutes.
    for (const [upstream, server] of this.#upstreams)
      if (!route.servers.includes(server)) upstream.destroy();
    this.#listener ??= this.#options.network
      .listen(`0.0.0.0:${API_RELAY_PORT}`, (client) => this.#accept(client))
      .catch((error: unknown) => {
        this.#listener = undefined;
        return void this.#logFailure(error);
      });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await (await this.#listener)?.[Symbol.asyncDispose]();
    for (const upstream of this.#upstreams.keys()) upstream.destroy();
  }

  #accept(client: Connection): ConnectionHandlers {
    const source = parseAddress(client.remote).host;
    let upstream: Connection | undefined;
    let isClosed = false;
    const relay = async (): Promise<void> => {
      // The listener also receives connections to this port of other virtual IPs.
      const isForApi = parseAddress(client.local).host === this.#route?.address;
      const open = addToCount(this.#clients, source, 1);
      const isAdmitted = open <= MAX_API_CONNECTIONS_PER_CLIENT && isForApi;
      client.pause();
      upstream = isAdmitted ? await this.#connect(client) : undefined;
      if (upstream === undefined) client.destroy();
      else if (isClosed) upstream.destroy();
      else client.resume();
    };
    runInBackground(relay(), this.#logFailure);
    return {
      onData: (bytes) => void (upstream?.write(bytes) === false && client.pause()),
      onDrain: () => upstream?.resume(),
      onClose: () => {
        isClosed = true;
        addToCount(this.#clients, source, -1);
        upstream?.destroy();
      },
    };
  }

  async #connect(client: Connection): Promise<Connection | undefined> {
    const { network, clock } = this.#options;
    const createHandlers = (upstream: Connection): ConnectionHandlers => ({
      onData: (bytes) => void (client.write(bytes) || upstream.pause()),
      onDrain: () => client.resume(),
      onClose: () => {
        this.#upstreams.delete(upstream);
        client.end();
      },
    });
    for (const server of this.#orderServers()) {
      try {
        const upstream = await network.connect(server, createHandlers, API_CONNECT_TIMEOUT_MS);
        this.#upstreams.set(upstream, server);
        return upstream;
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.#avoidedUntil.set(server, clock.now() + API_SERVER_PENALTY_MS);
      }
    }
    return undefined;
  }

  /** Returns the servers in round-robin order, with those that failed recently at the end. */
  #orderServers(): readonly string[] {
    const { servers = [] } = this.#route ?? {};
    const now = this.#options.clock.now();
    for (const [server, until] of this.#avoidedUntil)
      if (until <= now) this.#avoidedUntil.delete(server);
    const first = this.#turn++ % servers.length;
    const getRank = (server: string): number => Number(this.#avoidedUntil.has(server));
    return [...servers.slice(first), ...servers.slice(0, first)].sort(
      (a, b) => getRank(a) - getRank(b),
    );
  }

  readonly #logFailure = (error: unknown): void =>
    this.#options.logger.warn("Failed to relay connections to the Kubernetes API", { error });
}
