import type { RaftNode } from "../../src/cluster/raft/index.ts";
import type { NodeId } from "../../src/lib/util/ids.ts";

type Status = ReturnType<RaftNode["status"]>;

/** A simulated server and its Raft node, if running. */
export interface RaftServerHandle {
  readonly id: NodeId;
  readonly name: string;
  readonly raft: RaftNode | undefined;
}

/**
 * Returns whether the leader has committed its whole log and all members have applied it in the
 * leader's term.
 */
export function isConverged(
  leader: Status | undefined,
  servers: readonly RaftServerHandle[],
  committedUpTo: number,
): boolean {
  if (
    leader === undefined ||
    leader.commitIndex < leader.lastLogIndex ||
    leader.appliedIndex < committedUpTo
  )
    return false;
  return leader.configuration.servers.every(({ id }) => {
    const server = servers.find((one) => one.id === id);
    // Ignore a member that no longer exists. This happens if a server is replaced while a request
    // to re-add it is in flight.
    if (server === undefined) return true;
    const status = server.raft?.status();
    return (
      status !== undefined &&
      status.appliedIndex >= leader.commitIndex &&
      status.term === leader.term
    );
  });
}

/** Formats each server's Raft status for a failure message. */
export function describeRaftServers(servers: readonly RaftServerHandle[]): string {
  return servers
    .map(({ name, raft }) => {
      const status = raft?.status();
      if (status === undefined) return `${name} down`;
      const { role, term, commitIndex, appliedIndex, lastLogIndex } = status;
      return `${name} ${role} term ${term} commit ${commitIndex} applied ${appliedIndex} last ${lastLogIndex}`;
    })
    .join("; ");
}
