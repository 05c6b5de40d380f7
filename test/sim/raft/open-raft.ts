import {
  type RaftNode,
  type RaftStorage,
  type RaftTransport,
  type StateMachine,
  startRaft,
} from "../../../src/cluster/raft/index.ts";
import { JobSupervisor } from "../../../src/lib/platform/time/jobs.ts";
import type { NodeId } from "../../../src/lib/util/ids.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { NO_METRICS, simLog } from "../platform/log.ts";

export interface SimRaftOptions {
  readonly scheduler: Scheduler;
  readonly process: SimProcess;
  readonly id: NodeId;
  readonly random: SimRandom;
  readonly raftMultiplier: number;
  readonly storage: RaftStorage;
  readonly transport: RaftTransport;
  readonly machine: StateMachine;
  readonly stopped: (why: string) => void;
}

/**
 * Starts a Raft node with frequent snapshots and a short log, so that compaction interleaves with
 * other events.
 */
export function openSimRaft(options: SimRaftOptions): Promise<RaftNode> {
  const { scheduler, process, random } = options;
  return startRaft({
    id: options.id,
    storage: options.storage,
    transport: options.transport,
    machine: options.machine,
    clock: process,
    random,
    log: simLog(scheduler, process).logger.named("raft"),
    metrics: NO_METRICS,
    jobs: new JobSupervisor(process),
    raftMultiplier: options.raftMultiplier,
    // Otherwise servers that crash every second would never vote.
    maxRaftMultiplier: options.raftMultiplier,
    snapshotEntries: 40,
    tailEntries: 10,
    onDiskFailure: (error) =>
      options.stopped(error instanceof Error ? error.message : String(error)),
  });
}
