import type { Clock } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { type CallCancellation, createCancelledError } from "./cancel.ts";
import {
  MAX_SNAPSHOT_DOWNLOADS,
  SNAPSHOT_CONTENDED_IDLE_MS,
  SNAPSHOT_SLOT_POLL_INTERVAL_MS,
} from "./limits.ts";

interface Download {
  /** Cleared when the download ends, so that a stalled connection keeps no state in memory. */
  chunks: AsyncIterator<Uint8Array> | undefined;
  /** When the client received its latest chunk, or `undefined` while it waits for one. */
  idleSince: number | undefined;
  readonly cancel: CallCancellation;
}

/** Bounds the snapshots that clients download at once. */
export class SnapshotDownloads {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #open = new Set<Download>();

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  /** Waits for a free place, and ends a stalled download to get one. Only one call may wait. */
  async waitForRoom(cancel: CallCancellation): Promise<void> {
    while (!cancel.fired) {
      if (this.#open.size < MAX_SNAPSHOT_DOWNLOADS) return;
      const stalled = [...this.#open].find((download) => this.#isStalled(download));
      if (stalled !== undefined) await this.#end(stalled);
      else
        await new Promise<void>((resolve) =>
          this.#clock.after(SNAPSHOT_SLOT_POLL_INTERVAL_MS, resolve),
        );
    }
    throw createCancelledError();
  }

  /** Counts an archive as a download until it ends. The result fails if it loses its place. */
  track(archive: AsyncIterable<Uint8Array>, cancel: CallCancellation): AsyncIterable<Uint8Array> {
    const chunks = archive[Symbol.asyncIterator]();
    const download = { chunks, idleSince: this.#clock.now(), cancel };
    this.#open.add(download);
    const reader = this.#read(download);
    // A generator that is closed before its first chunk does not run its `finally` block.
    const close = () => reader.return(undefined).finally(() => this.#end(download));
    return { [Symbol.asyncIterator]: () => ({ next: () => reader.next(), return: close }) };
  }

  async *#read(download: Download): AsyncGenerator<Uint8Array> {
    try {
      while (download.chunks !== undefined) {
        download.idleSince = undefined;
        const step = await download.chunks.next();
        if (step.done === true) return;
        download.idleSince = this.#clock.now();
        yield step.value;
      }
      throw new KvorumError(
        "timeout",
        "Snapshot download was ended because the client stopped reading while others waited",
      );
    } finally {
      await this.#end(download);
    }
  }

  #isStalled({ idleSince, cancel }: Download): boolean {
    if (idleSince === undefined) return false;
    return cancel.fired || this.#clock.now() - idleSince >= SNAPSHOT_CONTENDED_IDLE_MS;
  }

  async #end(download: Download): Promise<void> {
    const { chunks } = download;
    download.chunks = undefined;
    this.#open.delete(download);
    await chunks?.return?.();
  }
}
