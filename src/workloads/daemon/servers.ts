import type { PoolMember, RunningClient, RunningServer } from "../../daemon/roles/index.ts";
import { formatAddress } from "../../lib/platform/index.ts";

/** Returns the gossip addresses of a pool's live servers. */
export function getLiveServerAddresses(members: readonly PoolMember[]): readonly string[] {
  return members.flatMap(({ ip, port, status, tags }) =>
    status === "alive" && tags.get("role") === "consul" ? [formatAddress(ip, port)] : [],
  );
}

interface ManagerCounts {
  readonly reachable: number;
  readonly unreachable: number;
  /** Whether there is a leader. */
  readonly leader: boolean;
}

/** Counts the reachable and unreachable managers from this agent's point of view. */
export function countManagers(agent: RunningServer | RunningClient): ManagerCounts {
  if (!("raft" in agent)) return { reachable: 0, unreachable: 0, leader: false };
  const { configuration, leader } = agent.raft.status();
  const alive = new Set(
    agent.members().flatMap(({ id, status }) => (status === "alive" ? [id] : [])),
  );
  const reachable = configuration.servers.filter(({ id }) => alive.has(id)).length;
  return {
    reachable,
    unreachable: configuration.servers.length - reachable,
    leader: leader !== undefined,
  };
}
