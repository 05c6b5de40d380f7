import type { TrafficChanges, TrafficRequest } from "../../../model/index.ts";

/** The cluster operations that the proxy depends on. */
export interface TrafficClient {
  /** This node's ID in the swarm. */
  readonly nodeId: string;
  /**
   * Returns routing changes, blocking until the state differs from `seen` or `waitMs` elapses.
   * Rejects if no server is reachable.
   */
  changes(request: Omit<TrafficRequest, "nodeId">): Promise<TrafficChanges>;
}

/** The node's own addresses on overlay networks, through which it reaches tasks directly. */
export interface HostLinks {
  /** Sets the networks to join. Failures are logged and retried. */
  setNetworks(ids: ReadonlySet<string>): Promise<void>;
}

/** The virtual IPs of services. Each one balances across all tasks of its service. */
export interface VirtualAddresses {
  /** Whether connections to virtual IPs reach their tasks. */
  readonly work: boolean;
  /** Applies service changes. Resolves once removed tasks no longer receive connections. */
  update(changes: Omit<TrafficChanges, "seen">, nodeId: string): Promise<void>;
}
