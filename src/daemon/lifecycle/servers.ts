import { formatAddress } from "../../lib/platform/index.ts";
import type { PoolMember, RunningClient, RunningNode } from "../roles/index.ts";

/** Gossip addresses of the servers of a pool that are alive. */
export function serversIn(members: readonly PoolMember[]): readonly string[] {
  return members.flatMap(({ ip, port, status, tags }) => (status === "alive" && tags.get("role") === "consul" ? [formatAddress(ip, port)] : []));
}

interface ManagersSeen {
  readonly reachable: number;
  readonly unreachable: number;
  /** They have one. */
  readonly leader: boolean;
}

/** The managers of a cluster as one of them sees them. */
export function managersSeenBy(agent: RunningNode | RunningClient): ManagersSeen {
  if (!("raft" in agent)) return { reachable: 0, unreachable: 0, leader: false };
  const { configuration, leader } = agent.raft.status();
  const alive = new Set(agent.members().flatMap(({ id, status }) => (status === "alive" ? [id] : [])));
  const reachable = configuration.servers.filter(({ id }) => alive.has(id)).length;
  return { reachable, unreachable: configuration.servers.length - reachable, leader: leader !== undefined };
}
