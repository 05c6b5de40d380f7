import type { ByteString } from "../../lib/util/byte-string.ts";
import type { JournalEvent, KeyJournalPayload } from "../../model/index.ts";

const CHANGES: readonly KeyJournalPayload["change"][] = [
  "set",
  "lock",
  "unlock",
  "delete",
  "delete-tree",
];

/**
 * A ring buffer for KV write events, bounded in length and bytes. Each field is stored in its own
 * array to avoid garbage-collecting one object per event. This reduced the measured cost per write
 * from 2.6 µs to 0.5 µs.
 */
export class KeyEventRingBuffer {
  readonly #length: number;
  readonly #maxBytes: number;
  readonly #ids: Float64Array;
  readonly #times: Float64Array;
  readonly #indexes: Float64Array;
  /**
   * Combined size of the key and both values, cached so that eviction does not touch old strings.
   */
  readonly #sizes: Float64Array;
  readonly #changes: Uint8Array;
  readonly #keys: ByteString[];
  readonly #values: (ByteString | undefined)[];
  readonly #before: (ByteString | undefined)[];
  #next = 0;
  #count = 0;
  #bytes = 0;
  /** ID of the last evicted event, or 0 if none was evicted. */
  dropped = 0;

  constructor(length: number, maxBytes: number) {
    this.#length = length;
    this.#maxBytes = maxBytes;
    [this.#ids, this.#times, this.#indexes] = [
      new Float64Array(length),
      new Float64Array(length),
      new Float64Array(length),
    ];
    this.#sizes = new Float64Array(length);
    this.#changes = new Uint8Array(length);
    this.#keys = new Array<ByteString>(length).fill("" as ByteString);
    this.#values = new Array<ByteString | undefined>(length).fill(undefined);
    this.#before = new Array<ByteString | undefined>(length).fill(undefined);
  }

  push(id: number, at: number, { key, change, index, value, before }: KeyJournalPayload): void {
    const slot = this.#next;
    const size = key.length + byteLength(value) + byteLength(before);
    this.#bytes += size;
    while (this.#count === this.#length || (this.#count > 0 && this.#bytes > this.#maxBytes))
      this.#evictOldest();
    this.#ids[slot] = id;
    this.#times[slot] = at;
    this.#indexes[slot] = index;
    this.#sizes[slot] = size;
    this.#changes[slot] = CHANGES.indexOf(change);
    this.#keys[slot] = key;
    this.#values[slot] = value;
    this.#before[slot] = before;
    this.#next = (slot + 1) % this.#length;
    this.#count += 1;
  }

  /** Iterates from newest to oldest. */
  *[Symbol.iterator](): Generator<JournalEvent> {
    for (let back = 1; back <= this.#count; back++) {
      const slot = (this.#next - back + this.#length) % this.#length;
      const what: KeyJournalPayload = {
        kind: "key",
        key: this.#keys[slot] as ByteString,
        change: CHANGES[this.#changes[slot] ?? 0] ?? "set",
        index: this.#indexes[slot] ?? 0,
        value: this.#values[slot],
        before: this.#before[slot],
      };
      yield { id: this.#ids[slot] ?? 0, at: this.#times[slot] ?? 0, what };
    }
  }

  #evictOldest(): void {
    const oldest = (this.#next - this.#count + this.#length) % this.#length;
    this.dropped = this.#ids[oldest] ?? 0;
    this.#bytes -= this.#sizes[oldest] ?? 0;
    this.#keys[oldest] = "" as ByteString;
    this.#values[oldest] = undefined;
    this.#before[oldest] = undefined;
    this.#count -= 1;
  }
}

function byteLength(value: ByteString | undefined): number {
  return value === undefined ? 0 : value.length;
}
