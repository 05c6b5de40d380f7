import type { LogIndex } from "../../../lib/util/ids.ts";

interface PendingRead {
  readonly batch: number;
  /**
   * The commit index at the time when the batch was queued. It is `undefined` until the leader has
   * committed an entry in the current term.
   */
  index: LogIndex | undefined;
}

/** Read batches waiting for a quorum to confirm leadership (thesis §6.4). */
export class ReadQueue {
  readonly #waiting: PendingRead[] = [];

  /** The latest batch that has a read index and can be confirmed by a heartbeat, or 0 if none. */
  get newest(): number {
    for (let at = this.#waiting.length - 1; at >= 0; at--) {
      const waiting = this.#waiting[at];
      if (waiting?.index !== undefined) return waiting.batch;
    }
    return 0;
  }

  add(batch: number, index: LogIndex | undefined): void {
    this.#waiting.push({ batch, index });
  }

  /**
   * Assigns a read index to the batches that were waiting for the first commit of this term.
   * Returns true if any batch was waiting.
   */
  assignIndex(index: LogIndex): boolean {
    let begun = false;
    for (const waiting of this.#waiting) {
      if (waiting.index !== undefined) continue;
      waiting.index = index;
      begun = true;
    }
    return begun;
  }

  /** Removes and returns the oldest batch if it is confirmed. */
  take(confirmed: number): { readonly batch: number; readonly index: LogIndex } | undefined {
    const first = this.#waiting[0];
    if (first?.index === undefined || first.batch > confirmed) return undefined;
    this.#waiting.shift();
    return { batch: first.batch, index: first.index };
  }
}
