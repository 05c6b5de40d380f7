import { SetMap } from "../../lib/util/collections/set-map.ts";
import type { RpcConnection } from "./connection.ts";
import type { ConnectionPurpose } from "./hello.ts";
import * as limits from "./limits.ts";
import type { RpcMetrics } from "./metrics.ts";

/**
 * Limits incoming connections per host, so that one host cannot use up the server's connection
 * limit.
 */
class HostConnectionLimiter {
  readonly #byHost = new SetMap<string, RpcConnection>();
  #max: number;

  /** A `max` of 0 means no limit. */
  constructor(max: number) {
    this.#max = max;
  }

  change(max: number): void {
    this.#max = max;
  }

  /** Counts a connection until it is closed. Returns false if it exceeds the limit. */
  opened(link: RpcConnection): boolean {
    const host = getRemoteHost(link);
    this.#byHost.add(host, link);
    return this.#max === 0 || this.#byHost.get(host).size <= this.#max;
  }

  closed(link: RpcConnection): void {
    this.#byHost.delete(getRemoteHost(link), link);
  }
}

function getRemoteHost({ remote }: RpcConnection): string {
  return remote.slice(0, remote.lastIndexOf(":"));
}

/** Tracks the open incoming and outgoing connections and enforces the connection limits. */
export class RpcConnectionTable {
  readonly #links = new Set<RpcConnection>();
  /** The connections that have completed their handshake. */
  readonly #opened = { tls: new Set<RpcConnection>(), plain: new Set<RpcConnection>() };
  /** Those of them on which this agent can call. A server has thousands of others. */
  readonly #toServers = new Set<RpcConnection>();
  readonly #hosts: HostConnectionLimiter;
  readonly #metrics: RpcMetrics;

  /** `maxPerHost` is the maximum number of connections from one host, or 0 for no limit. */
  constructor(maxPerHost: number, metrics: RpcMetrics) {
    this.#hosts = new HostConnectionLimiter(maxPerHost);
    this.#metrics = metrics;
  }

  /** Returns a snapshot of the open connections. */
  all(): RpcConnection[] {
    return [...this.#links];
  }

  /** Returns a usable connection to this address, if any. */
  find(address: string, purpose: ConnectionPurpose): RpcConnection | undefined {
    for (const link of this.#toServers)
      if (
        link.usable &&
        link.purpose === purpose &&
        (link.hello?.address === address || link.dialed?.address === address)
      )
        return link;
    return undefined;
  }

  dialed(link: RpcConnection): void {
    this.#links.add(link);
  }

  /** Adds an incoming connection. Returns the limit that it exceeds, if any. */
  accepted(link: RpcConnection): "host" | "all" | undefined {
    this.#metrics.acceptConn.add(1);
    this.#links.add(link);
    if (!this.#hosts.opened(link)) {
      this.#metrics.refusedConn.add(1);
      return "host";
    }
    return this.#links.size > limits.MAX_RPC_CONNECTIONS ? "all" : undefined;
  }

  /** Records that a connection has completed its handshake. */
  opened(link: RpcConnection): void {
    this.#opened[link.peer === undefined ? "plain" : "tls"].add(link);
    if (link.hello?.purpose !== "client") this.#toServers.add(link);
    this.#updateGauges();
  }

  closed(link: RpcConnection): void {
    for (const links of [this.#links, this.#toServers, this.#opened.tls, this.#opened.plain])
      links.delete(link);
    this.#hosts.closed(link);
    this.#updateGauges();
  }

  /** Changes the per-host limit. Existing connections stay open. */
  setHostLimit(maxPerHost: number): void {
    this.#hosts.change(maxPerHost);
  }

  #updateGauges(): void {
    this.#metrics.tlsLinks.set(this.#opened.tls.size);
    this.#metrics.plainLinks.set(this.#opened.plain.size);
  }

  fail(error: Error): void {
    for (const link of this.all()) link.fail(error);
  }
}
