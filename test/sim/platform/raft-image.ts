import type {
  HardState,
  RaftLogEntry,
  SnapshotMeta,
} from "../../../src/cluster/raft/core/types.ts";
import { asLogIndex, asTerm, type LogIndex } from "../../../src/lib/util/ids.ts";

export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly content: Buffer;
}

/** The durable Raft state of one server, which survives a crash. */
export class RaftImage {
  hardState: HardState = { term: asTerm(0), votedFor: undefined };
  /** Contiguous log entries. */
  entries: RaftLogEntry[] = [];
  snapshots: StoredSnapshot[] = [];
  /**
   * The last index of the most recent compaction, if that compaction has not been synced to disk
   * yet.
   */
  unsyncedCompaction: LogIndex = asLogIndex(0);
}
