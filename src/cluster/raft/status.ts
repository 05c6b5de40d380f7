import { findServer, type RaftCore } from "./core/index.ts";
import type { RaftEngine } from "./engine.ts";
import type { LastContactTracker } from "./last-contact.ts";
import type { RaftStatus } from "./node.ts";
import type { RaftOptions } from "./options.ts";
import { getTickMs } from "./timing.ts";

/** Returns the known leader. Its address is empty if it is not in the configuration. */
export function getRaftLeader(core: RaftCore): RaftStatus["leader"] {
  const { leader, configuration } = core;
  return leader === undefined
    ? undefined
    : { id: leader, address: findServer(configuration, leader)?.address ?? "" };
}

export function buildRaftStatus(
  options: RaftOptions,
  { core, applier, disk }: RaftEngine,
  contacts: LastContactTracker,
): RaftStatus {
  return {
    id: options.id,
    role: core.role,
    term: core.term,
    leader: getRaftLeader(core),
    commitIndex: core.commitIndex,
    appliedIndex: applier.appliedIndex,
    catchUpIndex: core.catchUpIndex,
    lastLogIndex: core.lastIndex,
    lastLogTerm: core.lastTerm,
    snapshotIndex: core.snapshotIndex,
    snapshotTerm: core.snapshotTerm,
    configuration: core.configuration,
    configurationIndex: core.configurationIndex,
    lastContactMs: core.role === "leader" ? 0 : contacts.leaderMs,
    heartbeatPostponedMs: core.postponedTicks * getTickMs(options),
    diskWriteMs: disk.startedAt === undefined ? 0 : options.clock.now() - disk.startedAt,
    peers: core.peers.map((peer) => ({ ...peer, lastContactMs: contacts.peerMs(peer.id) })),
  };
}
