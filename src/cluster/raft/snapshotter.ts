import {
  type Clock,
  type Logger,
  type MonotonicMs,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { LogIndex } from "../../lib/util/ids.ts";
import type { SnapshotMeta } from "./core/index.ts";
import type { SnapshotSink, SnapshotStore, StateMachine, StateSnapshot } from "./interfaces.ts";
import {
  APPLY_TIME_SLICE_MS,
  ENTRY_OVERHEAD_BYTES,
  SNAPSHOT_LOG_GROWTH_RATIO,
  SNAPSHOT_RETRY_MS,
  SNAPSHOT_THRESHOLD_BYTES,
  SNAPSHOT_THROTTLE_CUTOFF_BYTES,
  SNAPSHOT_THROTTLE_MS,
} from "./limits.ts";
import type { RaftMetrics } from "./metrics.ts";
import { yieldToEventLoop } from "./yield.ts";

export interface SnapshotterOptions {
  readonly clock: Clock;
  readonly machine: StateMachine;
  readonly snapshots: SnapshotStore;
  readonly log: Logger;
  readonly metrics: RaftMetrics;
  readonly everyEntries: number;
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
}

/**
 * Takes snapshots in the background, capturing a cheap view of the state and writing it in time
 * slices.
 */
export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #running: Promise<SnapshotMeta> | undefined;
  #bytes = 0;
  #notBefore = 0 as MonotonicMs;
  #stopped = false;
  /** Whether a caller is waiting for the current snapshot. */
  #awaited = false;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
  }

  /** Records applied bytes and starts a snapshot when a threshold is reached. */
  applied(bytes: number): void {
    const { clock, appliedIndex, snapshotIndex, snapshotBytes, everyEntries } = this.#options;
    this.#bytes += bytes;
    const entries = appliedIndex() - snapshotIndex();
    if (this.#bytes + entries * ENTRY_OVERHEAD_BYTES < snapshotBytes() * SNAPSHOT_LOG_GROWTH_RATIO)
      return;
    const due = entries >= everyEntries || this.#bytes >= SNAPSHOT_THRESHOLD_BYTES;
    if (!due || this.#running !== undefined || clock.now() < this.#notBefore) return;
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
      });
    }
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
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
    this.#bytes = 0;
    try {
      const sizeBytes = await this.#write(meta, view);
      metrics.takeSnapshot.observe(clock.now() - start);
      log.info("Snapshot stored", {
        index: meta.index,
        bytes: sizeBytes,
        ms: Math.round(clock.now() - start),
      });
      return meta;
    } catch (error) {
      crashOnBug(error);
      this.#notBefore = (clock.now() + SNAPSHOT_RETRY_MS) as MonotonicMs;
      if (!this.#stopped)
        log.error("Cannot store a snapshot; the log keeps growing", {
          index: meta.index,
          error: getErrorMessage(error),
        });
      throw error;
    } finally {
      view.release();
    }
  }

  async #write(meta: SnapshotMeta, view: StateSnapshot): Promise<number> {
    const { clock, snapshots, metrics } = this.#options;
    const createdAt = clock.now();
    const sink = await snapshots.create(meta);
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
      this.#options.saved(meta, sizeBytes);
      return sizeBytes;
    } catch (error) {
      await sink.abort().catch(() => {}); // report the original error
      throw error;
    }
  }

  async #copy(view: StateSnapshot, sink: SnapshotSink, index: LogIndex): Promise<number> {
    const { clock, appliedIndex } = this.#options;
    let sizeBytes = 0;
    let sliceStart = clock.now();
    for (const chunk of view.chunks()) {
      if (this.#stopped) throw new KvorumError("unavailable", "Cannot take a snapshot: closing");
      sizeBytes += chunk.length;
      await sink.write(chunk);
      if (clock.now() - sliceStart < APPLY_TIME_SLICE_MS) continue;
      const grown = this.#bytes + (appliedIndex() - index) * ENTRY_OVERHEAD_BYTES;
      await (this.#awaited || grown >= SNAPSHOT_THROTTLE_CUTOFF_BYTES
        ? yieldToEventLoop(clock)
        : sleepUnlessAborted(clock, SNAPSHOT_THROTTLE_MS));
      sliceStart = clock.now();
    }
    return sizeBytes;
  }
}
