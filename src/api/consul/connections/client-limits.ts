import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import {
  type Clock,
  type Counter,
  type Gauge,
  type Metrics,
  setKeptAlive,
} from "../../../lib/platform/index.ts";
import { TokenBucket } from "../../../lib/util/async/token-bucket.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { unmapIpv4Address } from "../../../lib/util/net/ip.ts";
import { ClientLimitError } from "../errors.ts";
import type { ClientLimitSettings, HttpOptions } from "../interfaces.ts";
import { CLIENT_PRUNE_INTERVAL_MS, TRAFFIC_ACCOUNTING_INTERVAL_MS } from "../limits.ts";
import { ExcessConnections } from "./excess-connections.ts";

/** The agent's API and its endpoints for tasks share one gauge. */
const getOpenConnections = memoizeByObject((_metrics: Metrics) => ({ count: 0 }));

const STREAM_RETRY_MS = 1_000;

interface Client {
  /** The client's open connections, each with the number of bytes counted so far. */
  readonly sockets: Map<Socket, number>;
  /** The connections that carry a change stream. */
  readonly streams: Set<Socket>;
  readonly requests: TokenBucket;
  readonly bytes: TokenBucket;
  /** When the client's traffic was last counted. */
  countedAt: number;
}

/**
 * Enforces limits per client address. Unless an idle connection can make room, excess connections and
 * requests are rejected with an error that names the limit. Bytes are counted after transfer, so a
 * client over the limit must wait for its token bucket to refill.
 */
export class PerClientLimiter {
  readonly excess: ExcessConnections;
  #settings: ClientLimitSettings;
  readonly #clients = new Map<string, Client>();
  readonly #clock: Clock;
  readonly #connections: Gauge;
  readonly #exceeded: Readonly<Record<keyof ClientLimitSettings, Counter>>;
  readonly #open: { count: number };
  readonly #outcomes: HttpOptions["outcomes"];
  #prunedAt = 0;

  constructor(
    settings: ClientLimitSettings,
    { clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics },
    outcomes: HttpOptions["outcomes"],
  ) {
    this.#outcomes = outcomes;
    this.#settings = settings;
    this.#clock = clock;
    this.excess = new ExcessConnections(clock);
    this.#open = getOpenConnections(metrics);
    this.#connections = metrics.gauge("http.connections", "Open HTTP connections");
    this.#exceeded = {
      connections: metrics.counter(
        "http.exceeded.connections",
        "Connections rejected by limits.http_max_conns_per_client",
      ),
      requests: metrics.counter(
        "http.exceeded.requests",
        "Requests rejected by limits.http_max_requests_per_client",
      ),
      bytes: metrics.counter(
        "http.exceeded.bytes",
        "Requests rejected by limits.http_max_bytes_per_client",
      ),
    };
  }

  /** Applies new limits. Existing connections stay open. */
  change(settings: ClientLimitSettings): void {
    this.#settings = settings;
    for (const { requests, bytes } of this.#clients.values()) {
      requests.setRate(toBucketRate(settings.requests));
      bytes.setRate(toBucketRate(settings.bytes));
    }
  }

  watch(server: Pick<Server, "prependListener">): void {
    server.prependListener("connection", (socket: Socket) => this.#onOpen(socket));
  }

  /** Counts a request. Throws `ClientLimitError` if the client exceeds a limit. */
  admit(remoteAddress: string | undefined): void {
    const { requests, bytes } = this.#settings;
    if (requests === 0 && bytes === 0) return;
    const client = this.#clients.get(unmapIpv4Address(remoteAddress ?? ""));
    if (client === undefined) return; // Unix socket clients are not limited.
    if (bytes > 0) {
      const { waitMs } = client.bytes;
      // Decide based on the wait time from before this request's bytes were counted. Otherwise, a
      // single request that is larger than the limit could never succeed.
      this.#countBytes(client);
      if (waitMs > 0) throw this.#createLimitError("bytes", waitMs);
    }
    if (requests > 0 && !client.requests.take())
      throw this.#createLimitError("requests", client.requests.waitMs);
  }

  /**
   * Counts a connection as a change stream until it closes. Streams have an allowance of
   * their own, so that they leave room for other requests. Throws `ClientLimitError` beyond it.
   */
  admitStream(response: ServerResponse): void {
    const { socket } = response.req;
    const client = this.#clients.get(unmapIpv4Address(socket.remoteAddress ?? ""));
    if (client === undefined || socket.destroyed) return;
    const { connections } = this.#settings;
    if (connections > 0 && client.streams.size >= connections) {
      this.#recordRefusal(socket);
      const message = `Too many change streams: limits.http_max_conns_per_client is ${connections}`;
      throw new ClientLimitError(message, STREAM_RETRY_MS);
    }
    client.streams.add(socket);
    // Otherwise the connection would return to the other allowance without being admitted.
    setKeptAlive(response, false);
    socket.once("close", () => client.streams.delete(socket));
  }

  #recordRefusal({ remoteAddress = "" }: Socket): void {
    this.#exceeded.connections.add(1);
    const limit = `limits.http_max_conns_per_client = ${this.#settings.connections}`;
    this.#outcomes?.recordRefusal?.(`${unmapIpv4Address(remoteAddress)} exceeds ${limit}`);
  }

  #createLimitError(limit: "requests" | "bytes", waitMs: number): ClientLimitError {
    this.#exceeded[limit].add(1);
    return new ClientLimitError(
      `Too many ${limit}: limits.http_max_${limit}_per_client is ${this.#settings[limit]} a second`,
      waitMs,
    );
  }

  #onOpen(socket: Socket): void {
    const address = unmapIpv4Address(socket.remoteAddress ?? "");
    const client = this.#clients.get(address);
    const { connections } = this.#settings;
    const isFull =
      connections > 0 &&
      client !== undefined &&
      client.sockets.size - client.streams.size >= connections;
    if (isFull && !this.excess.evictIdle(client.sockets.keys())) {
      this.#recordRefusal(socket);
      this.excess.refuse(socket, connections);
      return;
    }
    this.#connections.set(++this.#open.count);
    socket.once("close", () => this.#onClose(address, socket));
    if (address === "") return;
    if (client === undefined) this.#clients.set(address, this.#newClient(socket));
    else client.sockets.set(socket, 0);
  }

  #newClient(socket: Socket): Client {
    this.#pruneClients();
    const { requests, bytes } = this.#settings;
    return {
      sockets: new Map([[socket, 0]]),
      streams: new Set(),
      requests: new TokenBucket(toBucketRate(requests), this.#clock),
      bytes: new TokenBucket(toBucketRate(bytes), this.#clock),
      countedAt: 0,
    };
  }

  #onClose(address: string, socket: Socket): void {
    this.#connections.set(--this.#open.count);
    const client = this.#clients.get(address);
    if (client === undefined) return;
    countSocket(client, socket);
    client.sockets.delete(socket);
    // Keep the client's usage, so that reconnecting for each request does not evade the limits.
    if (client.sockets.size === 0 && client.requests.isFull && client.bytes.isFull)
      this.#clients.delete(address);
  }

  /** Removes clients that have no connections and whose token buckets are full. */
  #pruneClients(): void {
    const now = this.#clock.now();
    if (now - this.#prunedAt < CLIENT_PRUNE_INTERVAL_MS) return;
    this.#prunedAt = now;
    for (const [address, { sockets, requests, bytes }] of this.#clients)
      if (sockets.size === 0 && requests.isFull && bytes.isFull) this.#clients.delete(address);
  }

  /**
   * Adds the client's recent traffic to its usage. This runs at a limited rate, because a client
   * may have hundreds of connections to inspect.
   */
  #countBytes(client: Client): void {
    const now = this.#clock.now();
    if (now - client.countedAt < TRAFFIC_ACCOUNTING_INTERVAL_MS) return;
    client.countedAt = now;
    for (const socket of client.sockets.keys()) countSocket(client, socket);
  }
}

function countSocket({ sockets, bytes }: Client, socket: Socket): void {
  const transferred = socket.bytesRead + socket.bytesWritten;
  bytes.spend(transferred - (sockets.get(socket) ?? 0));
  sockets.set(socket, transferred);
}

/**
 * Returns token bucket settings whose burst size is one second's worth of tokens. A rate of 0 means
 * unlimited.
 */
function toBucketRate(perSecond: number): { readonly perSecond: number; readonly burst: number } {
  return perSecond === 0
    ? { perSecond: Number.POSITIVE_INFINITY, burst: 0 }
    : { perSecond, burst: Math.max(1, perSecond) };
}
