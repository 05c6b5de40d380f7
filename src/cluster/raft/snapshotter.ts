import {
  type Clock,
  type Job,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
  TIME_SLICE_MS,
  waitForTimeSlice,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { LogIndex } from "../../lib/util/ids.ts";
import type { SnapshotMeta } from "./core/index.ts";
import type { SnapshotSink, SnapshotStore, StateMachine, StateSnapshot } from "./interfaces.ts";
import {
  ENTRY_OVERHEAD_BYTES,
  SNAPSHOT_LOG_GROWTH_RATIO,
  SNAPSHOT_RETRY_MS,
  SNAPSHOT_THROTTLE_CUTOFF_BYTES,
  SNAPSHOT_THROTTLE_MS,
} from "./limits.ts";
import type { RaftMetrics } from "./metrics.ts";
import { yieldToEventLoop } from "./yield.ts";

/** A background snapshot of a large state pauses often, and can take minutes. */
const SNAPSHOT_OVERDUE_MS = 10 * 60_000;

export interface SnapshotterOptions {
  readonly clock: Clock;
  readonly machine: StateMachine;
  readonly snapshots: SnapshotStore;
  readonly log: Logger;
  readonly metrics: RaftMetrics;
  readonly jobs: JobSupervisor;
  readonly everyEntries: number;
  readonly everyBytes: number;
  /** Returns whether space is short, in which case a snapshot is written without pauses. */
  readonly isUrgent: () => boolean;
  readonly appliedIndex: () => LogIndex;
  readonly snapshotIndex: () => LogIndex;
  /** Returns the size of the latest snapshot, or 0 if there is none. */
  readonly snapshotBytes: () => number;
  /** Returns the snapshot metadata at `index`, or `undefined` if no snapshot can be taken there. */
  readonly metaAt: (index: LogIndex) => SnapshotMeta | undefined;
  /**
   * Resolves once the local log is persisted up to `index`. A snapshot must never be ahead of the
   * stored log.
   */
  readonly stable: (index: LogIndex) => Promise<void>;
  /** Called once the snapshot is stored, to compact the log. */
  readonly saved: (meta: SnapshotMeta, sizeBytes: number) => void;
  /** Called when a snapshot has been stored or has failed. */
  readonly finished: () => void;
}

/**
 * Takes snapshots in the background, capturing a cheap view of the state and writing it in time
 * slices.
 */
export class Snapshotter {
  /** While set, a background snapshot starts only if memory or disk space runs short. */
  isSuspended = false;
  readonly #options: SnapshotterOptions;
  readonly #job: Job;
  #running: Promise<SnapshotMeta> | undefined;
  /** Bytes of the commands applied since the latest snapshot. */
  #bytes = 0;
  /** The state machine's size at the latest snapshot. */
  #stateBytes: number;
  /** The time before which a failed snapshot is not retried, and its estimated size. */
  #failure: { readonly retryAt: number; readonly expectedBytes: number } | undefined;
  #stopped = false;
  /** Whether a caller is waiting for the current snapshot. */
  #awaited = false;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#job = options.jobs.add({
      name: "Raft snapshot",
      timeoutMs: SNAPSHOT_OVERDUE_MS,
      isSuspended: () => this.isSuspended,
    });
    this.#stateBytes = options.machine.sizeBytes ?? 0;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Estimated size of a snapshot of the current state. */
  get expectedBytes(): number {
    const lastBytes = this.#options.snapshotBytes();
    const { sizeBytes } = this.#options.machine;
    if (sizeBytes === undefined) return lastBytes + this.#bytes;
    const scaledBytes =
      sizeBytes < this.#stateBytes
        ? Math.ceil((lastBytes * sizeBytes) / this.#stateBytes)
        : lastBytes + Math.min(this.#bytes, sizeBytes - this.#stateBytes);
    // The last snapshot may have included data that is not counted, such as an unfinished restore.
    return Math.min(scaledBytes, sizeBytes);
  }

  /** Size of the latest snapshot plus the commands applied since. A new snapshot replaces both. */
  get replacedBytes(): number {
    return this.#options.snapshotBytes() + this.#bytes;
  }

  /** Records applied bytes and starts a snapshot at a threshold, or to retry a failed one. */
  applied(bytes: number): void {
    const { appliedIndex, snapshotIndex, snapshotBytes, everyEntries, everyBytes } = this.#options;
    this.#bytes += bytes;
    if (this.#failure !== undefined) this.start();
    const entries = appliedIndex() - snapshotIndex();
    if (entries < everyEntries && this.#bytes < everyBytes) return;
    const costBytes = Math.min(snapshotBytes(), this.expectedBytes);
    if (this.#bytes + entries * ENTRY_OVERHEAD_BYTES >= costBytes * SNAPSHOT_LOG_GROWTH_RATIO)
      this.start();
  }

  /** Records that the state was replaced by a snapshot from the leader. */
  installed(): void {
    this.#bytes = 0;
    this.#stateBytes = this.#options.machine.sizeBytes ?? 0;
  }

  /**
   * Starts a background snapshot, unless one is running or has just failed. A failed snapshot is
   * retried early if the state has shrunk by a quarter.
   */
  start(): void {
    const { clock, appliedIndex, snapshotIndex } = this.#options;
    if (this.#running !== undefined || appliedIndex() <= snapshotIndex()) return;
    if (this.isSuspended && !this.#options.isUrgent()) return;
    const failure = this.#failure;
    const hasJustFailed = failure !== undefined && clock.now() < failure.retryAt;
    if (hasJustFailed && this.expectedBytes >= failure.expectedBytes * 0.75) return;
    this.take().catch(() => {}); // `#run` logs the error, and a later call retries
    this.#awaited = false;
  }

  /**
   * Takes a snapshot, or waits for the snapshot in progress. If no entries were applied since the
   * latest snapshot, returns that snapshot's metadata.
   */
  async take(): Promise<SnapshotMeta> {
    this.#awaited = true;
    if (this.#running === undefined) {
      this.#running = this.#run().finally(() => {
        this.#running = undefined;
        if (!this.#stopped) this.#options.finished();
      });
    }
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#job[Symbol.dispose]();
    await this.#running?.catch(() => {}); // `#run` has already logged the error
  }

  async #run(): Promise<SnapshotMeta> {
    const { clock, machine, metrics, log, metaAt, appliedIndex } = this.#options;
    const meta = metaAt(appliedIndex());
    if (meta === undefined)
      throw new KvorumError("conflict", "Cannot take a snapshot: nothing has been applied yet");
    if (meta.index === this.#options.snapshotIndex()) return meta;
    const start = clock.now();
    const view = machine.snapshot();
    metrics.fsmSnapshot.observe(clock.now() - start);
    const { expectedBytes } = this;
    const [coveredBytes, stateBytes] = [this.#bytes, machine.sizeBytes ?? 0];
    try {
      // The estimate is an upper bound if the state machine does not report its size.
      const reservedBytes = machine.sizeBytes ? expectedBytes : 0;
      const sizeBytes = await this.#job.run(() => this.#write(meta, view, reservedBytes));
      this.#bytes = Math.max(0, this.#bytes - coveredBytes);
      this.#stateBytes = stateBytes;
      this.#failure = undefined;
      this.#options.saved(meta, sizeBytes);
      metrics.takeSnapshot.observe(clock.now() - start);
      log.info("Snapshot stored", {
        index: meta.index,
        bytes: sizeBytes,
        ms: Math.round(clock.now() - start),
      });
      return meta;
    } catch (error) {
      crashOnBug(error);
      this.#failure = { retryAt: clock.now() + SNAPSHOT_RETRY_MS, expectedBytes };
      if (!this.#stopped)
        log.error(
          "Cannot store a snapshot, so the log is not compacted",
          {
            index: meta.index,
            error,
          },
          { isEvidence: true, minRepeats: 1 },
        );
      throw error;
    } finally {
      view.release();
    }
  }

  async #write(meta: SnapshotMeta, view: StateSnapshot, expectedBytes: number): Promise<number> {
    const { clock, snapshots, metrics } = this.#options;
    const createdAt = clock.now();
    const sink = await snapshots.create(meta, expectedBytes);
    metrics.snapshotCreate.observe(clock.now() - createdAt);
    try {
      const sizeBytes = await this.#copy(view, sink, meta.index);
      await this.#options.stable(meta.index);
      if (this.#stopped) throw new KvorumError("unavailable", "Cannot take a snapshot: closing");
      if (this.#options.snapshotIndex() >= meta.index)
        throw new KvorumError(
          "conflict",
          "Cannot store a snapshot: a newer one was received meanwhile",
        );
      await sink.commit();
      metrics.snapshotPersist.observe(clock.now() - createdAt);
      return sizeBytes;
    } catch (error) {
      await sink.abort().catch(() => {}); // report the original error
      throw error;
    }
  }

  async #copy(view: StateSnapshot, sink: SnapshotSink, index: LogIndex): Promise<number> {
    const { clock, appliedIndex, isUrgent, everyBytes } = this.#options;
    const cutoffBytes = Math.min(SNAPSHOT_THROTTLE_CUTOFF_BYTES, everyBytes / 4);
    const bytesAtStart = this.#bytes;
    let sizeBytes = 0;
    let sliceStart = clock.now();
    for (const chunk of view.chunks()) {
      if (this.#stopped) throw new KvorumError("unavailable", "Cannot take a snapshot: closing");
      sizeBytes += chunk.length;
      await sink.write(chunk);
      if (clock.now() - sliceStart < TIME_SLICE_MS) continue;
      const grown = this.#bytes - bytesAtStart + (appliedIndex() - index) * ENTRY_OVERHEAD_BYTES;
      if (isUrgent()) await yieldToEventLoop(clock);
      else if (this.#awaited || grown >= cutoffBytes) await waitForTimeSlice(clock);
      else await sleepUnlessAborted(clock, SNAPSHOT_THROTTLE_MS);
      sliceStart = clock.now();
    }
    return sizeBytes;
  }
}
