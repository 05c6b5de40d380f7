import { containsAddress, type Subnet } from "../../../../lib/util/net/subnet.ts";
import type { RoundRobinBalancer } from "./balancer.ts";
import type { TrafficMetrics } from "./metrics.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** The backends and settings of a published port. They can change while the port is open. */
export interface PublishedPortRoute {
  readonly balancer: RoundRobinBalancer;
  readonly metrics: TrafficMetrics;
  /** See `PublishedPort.upstream`. */
  upstream: string;
  /** If `undefined`, no PROXY protocol header is sent. */
  proxyProtocol: ProxyProtocol | undefined;
  /** The networks that clients must be in, or `undefined` if every client is allowed. */
  allow: readonly Subnet[] | undefined;
}

/** Reports whether a client is in one of the networks. An IPv6 network admits no IPv4 client. */
export function isClientAllowed(allow: readonly Subnet[], address: string): boolean {
  // A dual-stack socket reports IPv4 clients in the IPv4-mapped form.
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, "");
  return allow.some((network) => containsAddress(network, plain));
}
