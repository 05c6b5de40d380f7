import type { TaskNetwork } from "./rows.ts";
import type { Labels, PortConfig } from "./spec.ts";

/** How the agents of a cluster reach the tasks of a service: what its published ports and names lead to. */
export interface TrafficService {
  readonly id: string;
  readonly name: string;
  /** Those that say how ports are published. */
  readonly labels: Labels;
  /** Open on all nodes. */
  readonly ports: readonly PortConfig[];
  /** With their prefix lengths; none in mode `dnsrr`. */
  readonly virtualIps: readonly { readonly networkId: string; readonly address: string }[];
  /** Those that run, are healthy, and are not about to stop. */
  readonly tasks: readonly TrafficTask[];
}

export interface TrafficTask {
  readonly id: string;
  /** Such as `web.1.ID`: names its container. */
  readonly name: string;
  /** Empty: its container chose one. */
  readonly hostname: string;
  readonly nodeId: string;
  /** IP address of its node. */
  readonly host: string;
  /** Ports of its node that lead to it. */
  readonly ports: readonly PortConfig[];
  readonly networks: readonly TaskNetwork[];
}

/** What a node tells when it asks where tasks are. */
export interface TrafficQuestion {
  readonly nodeId: string;
  /** What it knows; empty: nothing. */
  readonly seen: string;
  /** Tasks to which it sends no new connections any more, but that still answer older ones. */
  readonly busy: readonly string[];
  /** Why published ports, such as `8080/tcp`, are not open there. */
  readonly closed?: Readonly<Record<string, string>> | undefined;
  /** It understands `changed`. Agents that do not say so get all tasks of a service in which one has changed. */
  readonly partial?: boolean | undefined;
  /** Requests the node addresses. The digest of the list that the node has, or empty. */
  readonly nodesDigest?: string | undefined;
  readonly waitMs: number;
}

/** The IP addresses of the cluster's nodes. */
export interface NodeAddresses {
  readonly digest: string;
  /** Omitted if the request had the same digest. */
  readonly addresses?: readonly string[];
}

/** What has changed since the last answer. */
export interface TrafficChanges {
  /** Names this state in the next question. */
  readonly seen: string;
  /** These are all services; the agent forgets what it knew. */
  readonly whole: boolean;
  readonly services: readonly TrafficService[];
  /** Ids of services that have neither ports nor names any more. */
  readonly removed: readonly string[];
  /** Present if the request had `nodesDigest`, unless the leader is too old to know that field. */
  readonly nodes?: NodeAddresses;
  /** Services that the agent knows, and of which only these tasks are others, or gone (their ids). */
  readonly changed?: readonly { readonly id: string; readonly tasks: readonly TrafficTask[]; readonly gone: readonly string[] }[];
}
