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
    for (const link of this.#links)
      if (
        link.usable &&
        link.hello !== undefined &&
        link.purpose === purpose &&
        (link.hello.address === address || link.dialed?.address === address)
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

  closed(link: RpcConnection): void {
    this.#links.delete(link);
    this.#hosts.closed(link);
    this.updateGauges();
  }

  /** Changes the per-host limit. Existing connections stay open. */
  setHostLimit(maxPerHost: number): void {
    this.#hosts.change(maxPerHost);
  }

  /** Updates the connection gauges. Called after a handshake or a close. */
  updateGauges(): void {
    const open = [...this.#links].filter(({ hello }) => hello !== undefined);
    const tls = open.filter(({ peer }) => peer !== undefined).length;
    this.#metrics.tlsLinks.set(tls);
    this.#metrics.plainLinks.set(open.length - tls);
  }

  fail(error: Error): void {
    for (const link of this.all()) link.fail(error);
  }
}
