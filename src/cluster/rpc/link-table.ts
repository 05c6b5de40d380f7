import type { Purpose } from "./hello.ts";
import { HostLimit } from "./host-limit.ts";
import * as limits from "./limits.ts";
import type { Link } from "./link.ts";
import type { RpcMeters } from "./meters.ts";

/** The connections that are open, both ways, and how many there may be. */
export class LinkTable {
  readonly #links = new Set<Link>();
  readonly #hosts: HostLimit;
  readonly #meters: RpcMeters;

  /** @param maxPerHost connections that one host may have here; 0: no limit */
  constructor(maxPerHost: number, meters: RpcMeters) {
    this.#hosts = new HostLimit(maxPerHost);
    this.#meters = meters;
  }

  /** Those that are open now; more may open and close meanwhile. */
  all(): Link[] {
    return [...this.#links];
  }

  /** A connection over which this address can be called. */
  find(address: string, purpose: Purpose): Link | undefined {
    for (const link of this.#links)
      if (link.usable && link.hello !== undefined && link.purpose === purpose && (link.hello.address === address || link.dialed?.address === address))
        return link;
    return undefined;
  }

  dialed(link: Link): void {
    this.#links.add(link);
  }

  /** @returns why there is no room for this connection */
  accepted(link: Link): "host" | "all" | undefined {
    this.#meters.acceptConn.add(1);
    this.#links.add(link);
    if (!this.#hosts.opened(link)) {
      this.#meters.refusedConn.add(1);
      return "host";
    }
    return this.#links.size > limits.maxConnections ? "all" : undefined;
  }

  closed(link: Link): void {
    this.#links.delete(link);
    this.#hosts.closed(link);
    this.count();
  }

  /** Another limit for one host from now on; connections that are open stay. */
  limit(maxPerHost: number): void {
    this.#hosts.change(maxPerHost);
  }

  /** Sets the metrics of open connections anew: one has said who it is, or has closed. */
  count(): void {
    const open = [...this.#links].filter(({ hello }) => hello !== undefined);
    const tls = open.filter(({ peer }) => peer !== undefined).length;
    this.#meters.tlsLinks.set(tls);
    this.#meters.plainLinks.set(open.length - tls);
  }

  fail(error: Error): void {
    for (const link of this.all()) link.fail(error);
  }
}
