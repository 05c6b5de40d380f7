import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { JournalEvent } from "../../model/index.ts";

/** A queue, bounded in both length and bytes, that drops its oldest events for newer ones. */
export class JournalEventBuffer {
  readonly #maxLength: number;
  readonly #maxBytes: number;
  readonly #events: JournalEvent[] = [];
  #bytes = 0;
  /** ID of the last evicted event, or 0 if none was evicted. */
  dropped = 0;

  constructor(maxLength: number, maxBytes: number) {
    this.#maxLength = maxLength;
    this.#maxBytes = maxBytes;
  }

  push(event: JournalEvent): void {
    this.#events.push(event);
    this.#bytes += estimateSize(event);
    while (this.#events.length > this.#maxLength || this.#bytes > this.#maxBytes) {
      const oldest = this.#events.shift();
      if (oldest === undefined) return;
      this.#bytes -= estimateSize(oldest);
      this.dropped = oldest.id;
    }
  }

  /** Iterates from newest to oldest. */
  [Symbol.iterator](): Iterator<JournalEvent> {
    return this.#events.toReversed().values();
  }
}
