import type { Metrics } from "../../lib/platform/index.ts";

/** Raft metrics, using Consul's names where they exist. */
export type RaftMetrics = Readonly<ReturnType<typeof createRaftMetrics>>;

export function createRaftMetrics(metrics: Metrics) {
  const candidate = metrics.counter("raft.state.candidate", "Elections started by this server");
  return {
    apply: metrics.counter("raft.apply", "Commands proposed"),
    barrier: metrics.counter("raft.barrier", "Read barriers requested"),
    verifyLeader: metrics.counter("raft.verify_leader", "Leadership verifications requested"),
    commitTime: metrics.histogram(
      "raft.commitTime",
      "Time from proposal to result on the leader, ms",
    ),
    commitNumLogs: metrics.gauge("raft.commitNumLogs", "Entries applied in the last batch"),
    dispatchLog: metrics.histogram(
      "raft.leader.dispatchLog",
      "Time for the leader to write log entries to disk, ms",
    ),
    dispatchNumLogs: metrics.gauge(
      "raft.leader.dispatchNumLogs",
      "Entries in the last write of the leader's log",
    ),
    leaderLastContact: metrics.histogram(
      "raft.leader.lastContact",
      "Time since the leader last heard from a quorum, ms",
    ),
    states: {
      follower: metrics.counter("raft.state.follower", "Times this server became follower"),
      "pre-candidate": metrics.counter(
        "raft.state.precandidate",
        "Pre-votes started by this server",
      ),
      candidate,
      leader: metrics.counter("raft.state.leader", "Times this server became leader"),
    },
    heartbeatTimeout: metrics.counter("raft.transition.heartbeat_timeout", "Heartbeat timeouts"),
    fsmApply: metrics.histogram("raft.fsm.apply", "Time to apply a batch of entries, ms"),
    fsmSnapshot: metrics.histogram(
      "raft.fsm.snapshot",
      "Time to capture the state for a snapshot, ms",
    ),
    fsmRestore: metrics.histogram("raft.fsm.restore", "Restoring the state from a snapshot, ms"),
    snapshotCreate: metrics.histogram("raft.snapshot.create", "Opening a new snapshot, ms"),
    snapshotPersist: metrics.histogram("raft.snapshot.persist", "Writing a snapshot to disk, ms"),
    takeSnapshot: metrics.histogram(
      "raft.snapshot.takeSnapshot",
      "Total time to take a snapshot, ms",
    ),
    installSnapshot: metrics.histogram(
      "raft.rpc.installSnapshot",
      "Time to install a received snapshot, ms",
    ),
    appliedIndex: metrics.gauge("raft.applied_index", "The last index applied to the state"),
    lastIndex: metrics.gauge("raft.last_index", "The last index of the log"),
    logBytes: metrics.gauge("raft.logBytes", "Bytes of the log in memory"),
    diskAvailable: metrics.gauge(
      "raft.disk.available_bytes",
      "Disk space available for the log and the next snapshot",
    ),
    diskNeeded: metrics.gauge(
      "raft.disk.needed_bytes",
      "Disk space needed for the next snapshot and the log's reserve",
    ),
    diskLow: metrics.gauge("raft.disk.low", "1 if the disk has no room for the next snapshot"),
    repairs: metrics.counter("raft.repairs", "Times that this server replaced damaged data"),
    stalls: metrics.counter("raft.stalls", "Disk and event loop stalls on this server"),
  };
}
