import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Clock, Counter, Gauge, Metrics } from "../../lib/platform/index.ts";
import { TokenBucket } from "../../lib/util/token-bucket.ts";
import { ClientLimitError } from "./errors.ts";
import { plainAddress } from "./gate.ts";
import { COUNT_BYTES_MS, FORGET_CLIENTS_MS } from "./limits.ts";
import type { ClientLimitSettings } from "./ports.ts";

interface Client {
  /** Its open connections, each with its bytes that have been counted. */
  readonly sockets: Map<Socket, number>;
  readonly requests: TokenBucket;
  readonly bytes: TokenBucket;
  /** When its bytes were counted last. */
  countedAt: number;
}

/**
 * Bounds what each client address may have. One connection too many is closed without a word, as Consul does it; a request too many is refused, with the
 * limit's name. Bytes are counted after the fact: who had too many waits until they are made up for.
 */
export class ClientLimits {
  #settings: ClientLimitSettings;
  readonly #clients = new Map<string, Client>();
  readonly #clock: Pick<Clock, "now">;
  readonly #connections: Gauge;
  readonly #exceeded: Readonly<Record<keyof ClientLimitSettings, Counter>>;
  #open = 0;
  #forgotAt = 0;

  constructor(settings: ClientLimitSettings, { clock, metrics }: { readonly clock: Pick<Clock, "now">; readonly metrics: Metrics }) {
    this.#settings = settings;
    this.#clock = clock;
    this.#connections = metrics.gauge("http.connections", "Open HTTP connections");
    this.#exceeded = {
      connections: metrics.counter("http.exceeded.connections", "Connections refused, for their client has too many (limits.http_max_conns_per_client)"),
      requests: metrics.counter("http.exceeded.requests", "Requests refused, for their client makes too many (limits.http_max_requests_per_client)"),
      bytes: metrics.counter("http.exceeded.bytes", "Requests refused, for their client moves too many bytes (limits.http_max_bytes_per_client)"),
    };
  }

  /** Other limits from now on; connections that are open stay. */
  change(settings: ClientLimitSettings): void {
    this.#settings = settings;
    for (const { requests, bytes } of this.#clients.values()) {
      requests.change(rateOf(settings.requests));
      bytes.change(rateOf(settings.bytes));
    }
  }

  watch(server: Pick<Server, "on">): void {
    server.on("connection", (socket: Socket) => this.#opened(socket));
  }

  /** Counts a request. Throws `ClientLimitError` when it is one too many. */
  admit(remoteAddress: string | undefined): void {
    const { requests, bytes } = this.#settings;
    if (requests === 0 && bytes === 0) return;
    const client = this.#clients.get(plainAddress(remoteAddress ?? ""));
    if (client === undefined) return; // it came through a socket of this machine
    if (bytes > 0) {
      const { waitMs } = client.bytes;
      this.#countBytes(client); // its own too, and only for those that follow: one that is larger than the limit comes through now and then
      if (waitMs > 0) throw this.#refusal("bytes", waitMs);
    }
    if (requests > 0 && !client.requests.take()) throw this.#refusal("requests", client.requests.waitMs);
  }

  #refusal(limit: "requests" | "bytes", waitMs: number): ClientLimitError {
    this.#exceeded[limit].add(1);
    return new ClientLimitError(`Too many ${limit}: limits.http_max_${limit}_per_client is ${this.#settings[limit]} a second`, waitMs);
  }

  #opened(socket: Socket): void {
    const address = plainAddress(socket.remoteAddress ?? "");
    const client = this.#clients.get(address);
    const { connections } = this.#settings;
    if (connections > 0 && address !== "" && (client?.sockets.size ?? 0) >= connections) {
      this.#exceeded.connections.add(1);
      socket.destroy();
      return;
    }
    this.#connections.set(++this.#open);
    socket.once("close", () => this.#closed(address, socket));
    if (address === "") return;
    if (client === undefined) this.#clients.set(address, this.#newClient(socket));
    else client.sockets.set(socket, 0);
  }

  #newClient(socket: Socket): Client {
    this.#forgetClients();
    const { requests, bytes } = this.#settings;
    return {
      sockets: new Map([[socket, 0]]),
      requests: new TokenBucket(rateOf(requests), this.#clock),
      bytes: new TokenBucket(rateOf(bytes), this.#clock),
      countedAt: 0,
    };
  }

  #closed(address: string, socket: Socket): void {
    this.#connections.set(--this.#open);
    const client = this.#clients.get(address);
    if (client === undefined) return;
    countSocket(client, socket);
    client.sockets.delete(socket);
    // Who connects anew for each request is still known by what it has had.
    if (client.sockets.size === 0 && client.requests.isFull && client.bytes.isFull) this.#clients.delete(address);
  }

  /** Looks for those who have gone and have nothing to make up for any more. */
  #forgetClients(): void {
    const now = this.#clock.now();
    if (now - this.#forgotAt < FORGET_CLIENTS_MS) return;
    this.#forgotAt = now;
    for (const [address, { sockets, requests, bytes }] of this.#clients)
      if (sockets.size === 0 && requests.isFull && bytes.isFull) this.#clients.delete(address);
  }

  /** Not with each request: a client may have hundreds of connections. */
  #countBytes(client: Client): void {
    const now = this.#clock.now();
    if (now - client.countedAt < COUNT_BYTES_MS) return;
    client.countedAt = now;
    for (const socket of client.sockets.keys()) countSocket(client, socket);
  }
}

function countSocket({ sockets, bytes }: Client, socket: Socket): void {
  const moved = socket.bytesRead + socket.bytesWritten;
  bytes.spend(moved - (sockets.get(socket) ?? 0));
  sockets.set(socket, moved);
}

/** As much at once as in a second. */
function rateOf(perSecond: number): { readonly perSecond: number; readonly burst: number } {
  return perSecond === 0 ? { perSecond: Number.POSITIVE_INFINITY, burst: 0 } : { perSecond, burst: Math.max(1, perSecond) };
}
