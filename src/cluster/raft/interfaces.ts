import type { LogIndex, NodeId } from "../../lib/util/ids.ts";
import type { HardState, RaftLogEntry, SnapshotMeta } from "./core/types.ts";

/** The Raft state loaded from disk. */
export interface PersistedRaftState {
  readonly hardState: HardState;
  /** A lower bound on the commit index before the restart. */
  readonly commitIndex?: number;
  /** The latest complete snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
  /**
   * The stored log entries, without gaps. The first index is at most the snapshot index plus one,
   * so the list may overlap the snapshot.
   */
  readonly entries: readonly RaftLogEntry[];
  /**
   * Why the stored state cannot be used. The other fields are then empty, and the first write
   * replaces the damaged files.
   */
  readonly damage?: StorageDamage;
}

/** What has replaced a server's history: a recovery, or a leader that lacks committed entries. */
export type ReplacementCause = "recovery" | "divergence";

export interface StorageDamage {
  readonly description: string;
  /** The epoch of the damaged log, if it is still readable. */
  readonly epoch: string | undefined;
  /** Set if the files may have writes that the cluster lacks. No leader may then refill them. */
  readonly replacedBy?: ReplacementCause | undefined;
}

/** A whole log, as Raft holds it in memory. */
export interface LogContent {
  readonly hardState: HardState;
  /** The index before the first entry. */
  readonly compactedTo: LogIndex;
  readonly entries: readonly RaftLogEntry[];
}

/** Finds and repairs damage to the files of a running server. */
export interface StorageScrubber {
  /** Rereads the log, and returns a description of its damage, if any. */
  checkLog(): Promise<string | undefined>;
  /** Replaces the log's files. Must not overlap a `write` or a `compact`. */
  rewriteLog(content: LogContent): Promise<void>;
  /**
   * Rereads and repairs the other files, and describes their damage. Calls `takeSnapshot` to replace
   * the newest snapshot.
   */
  repairOtherFiles(takeSnapshot: () => Promise<unknown>): Promise<readonly string[]>;
  /** Sets the listener for damage that the storage notices by itself. */
  onDamage(listener: () => void): void;
}

export interface LogWriteBatch {
  readonly hardState: HardState | undefined;
  /** The commit index as of this batch. By default, the stored one stays. */
  readonly commitIndex?: number;
  /** Remove this entry and all later ones before appending. */
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly RaftLogEntry[];
}

/**
 * Stable storage for the log and hard state. Allows one `write` at a time. After a failed `write`,
 * the disk state is unknown and the log must be closed or reopened.
 */
export interface RaftLog extends AsyncDisposable {
  /**
   * Loads the stored state. Rejects with code `corrupt`, naming the file and a remedy, on a
   * checksum failure other than a torn tail.
   */
  load(): Promise<PersistedRaftState>;
  /**
   * Writes a batch atomically and resolves once it is synced. Rejects with code `disk` on failure.
   */
  write(batch: LogWriteBatch): Promise<void>;
  /**
   * Discards entries up to and including `upTo`. Does not need to sync. Calls `onProgress` between
   * writes if it needs several.
   */
  compact(upTo: LogIndex, onProgress?: () => void): Promise<void>;
}

/** A snapshot being written. It is not visible until `commit` resolves. */
export interface SnapshotSink {
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Syncs the snapshot and renames it to its final location. Then deletes old snapshots beyond the
   * retention limit.
   */
  commit(): Promise<void>;
  abort(): Promise<void>;
}

/**
 * Reads a stored snapshot and verifies its checksums. Reads reject with code `corrupt` on a
 * checksum mismatch.
 */
export interface SnapshotSource {
  readonly meta: SnapshotMeta;
  readonly sizeBytes: number;
  /** Reads up to `length` bytes at `offset`. Returns an empty array at the end. */
  readAt(offset: number, length: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

export interface SnapshotStore {
  /**
   * Starts a snapshot of about `expectedBytes`. This call and the sink's `write` reject with code
   * `disk` rather than take the space that the log needs.
   */
  create(meta: SnapshotMeta, expectedBytes?: number): Promise<SnapshotSink>;
  /** Opens the latest complete snapshot, if any. */
  latest(): Promise<SnapshotSource | undefined>;
}

/** The free space on the disk that holds the log and the snapshots. */
export interface RaftDiskSpace {
  readonly freeBytes: number;
  /** The free space plus what the storage frees by itself for the next snapshot. */
  readonly availableBytes: number;
  /** The space to keep free for the log. */
  readonly reserveBytes: number;
  /** The space that the storage can need for a moment, beside the reserve, to rewrite the log. */
  readonly compactionBytes?: number;
}

/** The log and snapshot storage of a Raft node. Simulations substitute their own. */
export interface RaftStorage extends AsyncDisposable {
  readonly log: RaftLog;
  readonly snapshots: SnapshotStore;
  readonly scrubber?: StorageScrubber;
  /** Measures the disk, or returns `undefined` if its size is unknown. Never rejects. */
  measureSpace?(): Promise<RaftDiskSpace | undefined>;
}

/** Carries messages between servers. Delivery is best-effort, but ordered within a connection. */
export interface RaftTransport {
  /**
   * Sends a `RaftMessage` without blocking. If it cannot be sent, drops it and calls
   * `onUnreachable`. Messages are immutable and may be sent to several servers, so the encoding can
   * be cached.
   *
   * If `address` is empty (e.g. a new learner responding to its first leader), the message is sent
   * only over a connection that `to` opened.
   */
  send(to: NodeId, address: string, message: unknown): void;
  /**
   * Registers the handlers for incoming messages and unreachable servers. Call this once, before
   * `send`. Messages reach `handler` without validation. `onUnreachable` is called when an inbound
   * or outbound connection is refused or breaks, which speeds up failover.
   */
  receive(
    handler: (from: NodeId, message: unknown) => void,
    onUnreachable: (id: NodeId) => void,
  ): void;
}

/** The replicated state machine. The driver calls it sequentially, in log order. */
export interface StateMachine {
  /**
   * Approximate memory of the state in bytes, which a snapshot does not much exceed. Raft reads it
   * often, to notice deletions and to estimate the size of the next snapshot.
   */
  readonly sizeBytes?: number;
  /**
   * Applies a command synchronously. If this server proposed the command, the return value becomes
   * the proposal's result. Throws only on bugs.
   */
  apply(index: LogIndex, data: Uint8Array): unknown;
  /**
   * Like `apply`, but may stop after a few milliseconds and set `isApplying`. Raft then calls it
   * again with the same entry, unless `restore` succeeds first. An unfinished command must have no
   * effect on reads or snapshots.
   */
  applyPart?(index: LogIndex, data: Uint8Array): unknown;
  readonly isApplying?: boolean;
  /**
   * Called after each batch of `apply` calls and before proposals resolve, so that watches fire
   * once per batch.
   */
  applied(upTo: LogIndex): void;
  /**
   * Returns a point-in-time view of the state, which is serialized later while `apply` continues.
   */
  snapshot(): StateSnapshot;
  /**
   * Replaces the state from a snapshot. `read` returns successive chunks, then an empty one. Must
   * yield to the event loop every 5 ms and leave the old state intact on failure.
   */
  restore(read: () => Promise<Uint8Array>, meta: SnapshotMeta): Promise<void>;
}

export interface StateSnapshot {
  /** Yields chunks of about 64 KiB, taking at most 5 ms each. */
  chunks(): Iterable<Uint8Array>;
  release(): void;
}
