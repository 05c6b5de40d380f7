import type { TaskNetwork } from "./rows.ts";
import type { Labels, PortConfig } from "./spec.ts";

/** Routing information for a service: the tasks behind its published ports and DNS names. */
export interface TrafficService {
  readonly id: string;
  readonly name: string;
  /** Only the labels that control port publishing. */
  readonly labels: Labels;
  /** Ports that are published on all nodes. */
  readonly ports: readonly PortConfig[];
  /** Virtual IPs including prefix lengths. Empty in `dnsrr` mode. */
  readonly virtualIps: readonly { readonly networkId: string; readonly address: string }[];
  /** Tasks that are running, healthy and not about to stop. */
  readonly tasks: readonly TrafficTask[];
}

export interface TrafficTask {
  readonly id: string;
  /** The container name, such as `web.1.ID`. */
  readonly name: string;
  /** Empty if the container uses its default host name. */
  readonly hostname: string;
  readonly nodeId: string;
  /** IP address of the task's node. */
  readonly host: string;
  /** Ports on the node that forward to the task. */
  readonly ports: readonly PortConfig[];
  readonly networks: readonly TaskNetwork[];
}

/** A node's request for routing updates. */
export interface TrafficRequest {
  readonly nodeId: string;
  /** The state version that the node already has, or empty for none. */
  readonly seen: string;
  /** Draining tasks that receive no new connections from the node but still have open ones. */
  readonly busy: readonly string[];
  /** Maps published ports, such as `8080/tcp`, to the reason why they are not open on the node. */
  readonly closed?: Readonly<Record<string, string>> | undefined;
  /**
   * True if the node supports incremental updates. Otherwise, it receives all of a service's tasks
   * whenever one changes.
   */
  readonly partial?: boolean | undefined;
  /**
   * Digest of the node address list that the caller has cached, or empty if it has none. Setting
   * this field requests the list.
   */
  readonly nodesDigest?: string | undefined;
  readonly waitMs: number;
}

/** The IP addresses of the cluster's nodes. */
export interface NodeAddresses {
  readonly digest: string;
  /** The address list. Omitted if the caller's cached digest is still current. */
  readonly addresses?: readonly string[];
}

/** Routing changes since the previous response. */
export interface TrafficChanges {
  /** The version of this state, to send in the next request. */
  readonly seen: string;
  /** True for a full snapshot, which replaces the agent's previous state. */
  readonly whole: boolean;
  readonly services: readonly TrafficService[];
  /** IDs of services that no longer have any ports or names. */
  readonly removed: readonly string[];
  /** Present if the request had `nodesDigest`, unless the leader is too old to know that field. */
  readonly nodes?: NodeAddresses;
  /**
   * Incremental updates to services that the agent already has: the changed tasks and the IDs of
   * removed ones.
   */
  readonly changed?: readonly {
    readonly id: string;
    readonly tasks: readonly TrafficTask[];
    readonly gone: readonly string[];
  }[];
}
