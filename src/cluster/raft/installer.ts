import type { Clock, Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { LogIndex } from "../../lib/util/ids.ts";
import type { RaftEffect, SnapshotMeta } from "./core/index.ts";
import type { SnapshotSink, SnapshotSource, SnapshotStore, StateMachine } from "./interfaces.ts";
import { SNAPSHOT_RESTORE_CHUNK_BYTES } from "./limits.ts";
import type { RaftMetrics } from "./metrics.ts";

export type ReceiveChunkEffect = RaftEffect & { readonly kind: "receive-chunk" };

export interface SnapshotInstallerOptions {
  readonly clock: Clock;
  readonly machine: StateMachine;
  readonly snapshots: SnapshotStore;
  readonly log: Logger;
  readonly metrics: RaftMetrics;
  readonly written: (index: LogIndex, offset: number) => void;
  /**
   * The installer uses `appliedIndex`, `pause` and `resumeAt` to suspend the applier during a
   * restore. `resumeAt` receives the index of the restored state.
   */
  readonly appliedIndex: () => LogIndex;
  readonly pause: () => void;
  readonly resumeAt: (index: LogIndex) => void;
  readonly installed: (meta: SnapshotMeta, sizeBytes: number) => void;
  readonly failed: (index: LogIndex) => void;
}

/**
 * Writes an incoming snapshot to disk chunk by chunk, then restores the state machine from it (Raft
 * paper §7).
 */
export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions;
  #queue: Promise<void> = Promise.resolve();
  #sink: { readonly meta: SnapshotMeta; readonly sink: SnapshotSink } | undefined;
  #stopped = false;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
  }

  receive(chunk: ReceiveChunkEffect): void {
    this.#queue = this.#queue.then(() => this.#writeChunk(chunk));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#queue;
    await this.#abort();
  }

  async #writeChunk(chunk: ReceiveChunkEffect): Promise<void> {
    if (this.#stopped) return;
    const { meta, offset, data } = chunk;
    try {
      if (offset === 0) await this.#begin(meta, chunk.sizeBytes);
      // Skip this chunk if an earlier chunk of the snapshot failed. That failure has already been
      // reported.
      if (this.#sink?.meta.index !== meta.index) return;
      if (data.length > 0) await this.#sink.sink.write(data);
      this.#options.written(meta.index, offset + data.length);
      if (chunk.last) await this.#finish(meta);
    } catch (error) {
      crashOnBug(error);
      this.#options.log.error("Cannot install a snapshot", { index: meta.index, error });
      await this.#abort();
      this.#options.failed(meta.index);
    }
  }

  async #begin(meta: SnapshotMeta, sizeBytes: number): Promise<void> {
    await this.#abort();
    this.#options.log.info("Receiving a snapshot", { index: meta.index });
    this.#sink = { meta, sink: await this.#options.snapshots.create(meta, sizeBytes) };
  }

  async #finish(meta: SnapshotMeta): Promise<void> {
    const { snapshots, machine, clock, log, metrics } = this.#options;
    const start = clock.now();
    await this.#sink?.sink.commit();
    this.#sink = undefined;
    const source = await snapshots.latest();
    if (source?.meta.index !== meta.index) {
      await source?.close();
      throw new KvorumError("corrupt", `the stored snapshot at ${meta.index} is not the newest`);
    }
    const { sizeBytes } = source;
    this.#options.pause();
    try {
      if (this.#options.appliedIndex() < meta.index) {
        const begun = clock.now();
        await machine.restore(createSnapshotReader(source), meta);
        metrics.fsmRestore.observe(clock.now() - begun);
      }
    } catch (error) {
      this.#options.resumeAt(0 as LogIndex);
      throw error;
    } finally {
      await source.close();
    }
    this.#options.installed(meta, sizeBytes);
    this.#options.resumeAt(meta.index);
    metrics.installSnapshot.observe(clock.now() - start);
    log.info("Snapshot installed", {
      index: meta.index,
      bytes: sizeBytes,
      ms: Math.round(clock.now() - start),
    });
  }

  async #abort(): Promise<void> {
    const sink = this.#sink?.sink;
    this.#sink = undefined;
    await sink?.abort().catch((error: unknown) => {
      crashOnBug(error);
      this.#options.log.warn("Cannot remove an unfinished snapshot", { error });
    });
  }
}

/** Returns a function that reads a stored snapshot sequentially. */
export function createSnapshotReader(source: SnapshotSource): () => Promise<Uint8Array> {
  let offset = 0;
  return async () => {
    const bytes = await source.readAt(offset, SNAPSHOT_RESTORE_CHUNK_BYTES);
    offset += bytes.length;
    return bytes;
  };
}
