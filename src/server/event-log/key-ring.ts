import type { ByteString } from "../../lib/util/byte-string.ts";
import type { JournalEvent, KeyHappening } from "../../model/index.ts";

const CHANGES: readonly KeyHappening["change"][] = ["set", "lock", "unlock", "delete", "delete-tree"];

/**
 * The same for writes to keys, whose values are bounded too. It keeps columns, not objects: thousands of objects that live for a while and then die cost a busy
 * store more in garbage collection than all else here (measured: 2.6 µs a write against 0.5).
 */
export class KeyRing {
  readonly #length: number;
  readonly #maxBytes: number;
  readonly #ids: Float64Array;
  readonly #times: Float64Array;
  readonly #indexes: Float64Array;
  /** Of the key and both values, so that nobody has to look at old ones again. */
  readonly #sizes: Float64Array;
  readonly #changes: Uint8Array;
  readonly #keys: ByteString[];
  readonly #values: (ByteString | undefined)[];
  readonly #before: (ByteString | undefined)[];
  #next = 0;
  #kept = 0;
  #bytes = 0;
  /** Id of the last event that is no longer kept; 0: all are. */
  dropped = 0;

  constructor(length: number, maxBytes: number) {
    this.#length = length;
    this.#maxBytes = maxBytes;
    [this.#ids, this.#times, this.#indexes] = [new Float64Array(length), new Float64Array(length), new Float64Array(length)];
    this.#sizes = new Float64Array(length);
    this.#changes = new Uint8Array(length);
    this.#keys = new Array<ByteString>(length).fill("" as ByteString);
    this.#values = new Array<ByteString | undefined>(length).fill(undefined);
    this.#before = new Array<ByteString | undefined>(length).fill(undefined);
  }

  push(id: number, at: number, { key, change, index, value, before }: KeyHappening): void {
    const place = this.#next;
    const size = key.length + bytesOf(value) + bytesOf(before);
    this.#bytes += size;
    while (this.#kept === this.#length || (this.#kept > 0 && this.#bytes > this.#maxBytes)) this.#drop();
    this.#ids[place] = id;
    this.#times[place] = at;
    this.#indexes[place] = index;
    this.#sizes[place] = size;
    this.#changes[place] = CHANGES.indexOf(change);
    this.#keys[place] = key;
    this.#values[place] = value;
    this.#before[place] = before;
    this.#next = (place + 1) % this.#length;
    this.#kept += 1;
  }

  /** The newest first. */
  *[Symbol.iterator](): Generator<JournalEvent> {
    for (let back = 1; back <= this.#kept; back++) {
      const place = (this.#next - back + this.#length) % this.#length;
      const what: KeyHappening = {
        kind: "key",
        key: this.#keys[place] as ByteString,
        change: CHANGES[this.#changes[place] ?? 0] ?? "set",
        index: this.#indexes[place] ?? 0,
        value: this.#values[place],
        before: this.#before[place],
      };
      yield { id: this.#ids[place] ?? 0, at: this.#times[place] ?? 0, what };
    }
  }

  #drop(): void {
    const oldest = (this.#next - this.#kept + this.#length) % this.#length;
    this.dropped = this.#ids[oldest] ?? 0;
    this.#bytes -= this.#sizes[oldest] ?? 0;
    this.#keys[oldest] = "" as ByteString;
    this.#values[oldest] = undefined;
    this.#before[oldest] = undefined;
    this.#kept -= 1;
  }
}

function bytesOf(value: ByteString | undefined): number {
  return value === undefined ? 0 : value.length;
}
