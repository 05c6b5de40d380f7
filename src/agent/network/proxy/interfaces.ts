import type { Clock, Logger, RandomSource } from "../../../lib/platform/index.ts";
import type {
  IngressProxyConfig,
  RoutingTableUpdate,
  RoutingUpdateRequest,
  ServiceRoutingInfo,
} from "../../../model/workload/index.ts";

/** The cluster operations that the proxy depends on. */
export interface RoutingTableClient {
  /** This node's ID in the swarm. */
  readonly nodeId: string;
  /**
   * Returns routing changes, blocking until the state differs from `seen` or `waitMs` elapses.
   * Rejects if no server is reachable.
   */
  changes(request: Omit<RoutingUpdateRequest, "nodeId">): Promise<RoutingTableUpdate>;
}

/** The node's own addresses on overlay networks, through which it reaches tasks directly. */
export interface HostOverlayConnector {
  /** Sets the networks to join. Failures are logged and retried. */
  setNetworks(ids: ReadonlySet<string>): Promise<void>;
}

/** The virtual IPs of services. Each one balances across all tasks of its service. */
export interface VirtualIpBalancer {
  /** Whether connections to virtual IPs reach their tasks. */
  readonly work: boolean;
  /** Applies service changes. Resolves once removed tasks no longer receive connections. */
  update(changes: Omit<RoutingTableUpdate, "seen">, nodeId: string): Promise<void>;
}

/** The ports of the ingress proxy. A port that is not positive is disabled. */
export interface IngressPorts {
  readonly http: number;
  readonly https: number;
}

export interface IngressOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  /** Candidate listen addresses. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  readonly ports: IngressPorts;
  /** The networks (CIDRs) of the proxies whose forwarding headers are believed. */
  readonly trustedProxies: readonly string[];
  /** Returns the current routing table entry of a service or endpoint. */
  findService(id: string): ServiceRoutingInfo | undefined;
}

export interface IngressState {
  readonly config: IngressProxyConfig;
  readonly openPorts: readonly number[];
}

/** Serves HTTP routes. */
export interface IngressProxy extends Disposable {
  /** IDs of the tasks that have requests in progress. */
  readonly activeTasks: Iterable<string>;
  /** Resolves once each port is open or known to be unavailable. */
  update(state: IngressState): Promise<void>;
}
