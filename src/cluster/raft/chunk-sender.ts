import type { Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import type { LogIndex, NodeId } from "../../lib/util/ids.ts";
import type { RaftEffect, RaftMessage } from "./core/index.ts";
import type { SnapshotSource, SnapshotStore } from "./interfaces.ts";

export type SendChunkEffect = RaftEffect & { readonly kind: "send-chunk" };

export interface SnapshotChunkSenderOptions {
  readonly snapshots: SnapshotStore;
  readonly log: Logger;
  readonly send: (to: NodeId, message: RaftMessage) => void;
  /** Called when the requested snapshot no longer exists or cannot be read. */
  readonly missing: (to: NodeId, index: LogIndex) => void;
  /** Called when a snapshot is unreadable and a new one should be taken. */
  readonly damaged: () => void;
}

/**
 * Reads snapshot chunks sequentially and sends them to peers. A snapshot stays open while any peer
 * is receiving it.
 */
export class SnapshotChunkSender {
  readonly #options: SnapshotChunkSenderOptions;
  readonly #open = new Map<LogIndex, SnapshotSource>();
  #queue: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(options: SnapshotChunkSenderOptions) {
    this.#options = options;
  }

  send(chunk: SendChunkEffect): void {
    this.#queue = this.#queue.then(() => this.#sendOne(chunk));
  }

  /** Closes all open snapshots except those at `indexes`. */
  closeAllExcept(indexes: readonly LogIndex[]): void {
    if (this.#open.size === 0) return;
    this.#queue = this.#queue.then(async () => {
      for (const [index, source] of this.#open) {
        if (indexes.includes(index)) continue;
        this.#open.delete(index);
        await this.#close(source);
      }
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.closeAllExcept([]);
    await this.#queue;
  }

  async #sendOne({ to, term, meta, sizeBytes, offset, length }: SendChunkEffect): Promise<void> {
    if (this.#stopped) return;
    try {
      const source = await this.#source(meta.index);
      if (source === undefined) return this.#options.missing(to, meta.index);
      const data = length === 0 ? new Uint8Array(0) : await source.readAt(offset, length);
      if (!this.#stopped)
        this.#options.send(to, { kind: "snapshot", term, meta, sizeBytes, offset, data });
    } catch (error) {
      crashOnBug(error);
      this.#options.log.error("Cannot read a snapshot for another server", {
        index: meta.index,
        to,
        error,
      });
      this.#options.missing(to, meta.index);
      this.#options.damaged();
    }
  }

  async #source(index: LogIndex): Promise<SnapshotSource | undefined> {
    const open = this.#open.get(index);
    if (open !== undefined) return open;
    const newest = await this.#options.snapshots.latest();
    if (newest === undefined) return undefined;
    if (newest.meta.index === index) {
      this.#open.set(index, newest);
      return newest;
    }
    await this.#close(newest);
    return undefined;
  }

  async #close(source: SnapshotSource): Promise<void> {
    try {
      await source.close();
    } catch (error) {
      this.#options.log.warn("Cannot close a snapshot", { index: source.meta.index, error });
    }
  }
}
