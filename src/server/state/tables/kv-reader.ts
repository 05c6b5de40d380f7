import type { ByteString } from "../../../lib/util/byte-string.ts";
import { prefixEnd } from "../../../lib/util/cow-tree.ts";
import type { KeyRange, KvEntry, KvWrite } from "../../../model/index.ts";
import { type Indexed, indexed } from "../indexed.ts";
import type { Reading } from "../reading.ts";
import type { WatchSet } from "../watch.ts";
import { isInVain } from "./kv.ts";

/** A range of the names that the reader may see: others do not count towards its limit. */
export interface VisibleRange extends KeyRange {
  readonly isVisible: (name: ByteString) => boolean;
}

const EVERYTHING: VisibleRange = { after: "" as ByteString, limit: 0, isVisible: () => true };

/**
 * Reads of keys. The index of a key is its own, that of a prefix the newest write or deletion below it. What is not there has the index of the
 * whole table, so that its creation is news whatever happens; and as in Consul it is watched as the prefix that it shares with its neighbours:
 * a first key anywhere in that part of the tree wakes its waiters.
 */
export class KvReader {
  readonly #from: Reading;

  constructor(from: Reading) {
    this.#from = from;
  }

  get(key: ByteString, watch?: WatchSet): Indexed<KvEntry | undefined> {
    const entry = this.#from.tables.kv.rows.get(key);
    if (entry === undefined) {
      this.#watchMissing(key, watch);
      return indexed(this.#tableIndex(), undefined);
    }
    watch?.add(this.#from.hub, "key", key);
    return indexed(entry.modifyIndex, entry);
  }

  /** Whether a write would change nothing as things stand, since its condition does not hold. */
  isInVain(write: KvWrite): boolean {
    return isInVain(this.#from.tables, write);
  }

  /** In the order of bytes. */
  list(prefix: ByteString, watch?: WatchSet, range?: VisibleRange): Indexed<readonly KvEntry[]> {
    return indexed(this.#prefixIndex(prefix, watch), this.#entries(prefix, range));
  }

  /** `separator` empty: whole keys; else up to and including its first place after the prefix, each once. */
  keys(prefix: ByteString, separator: ByteString, watch?: WatchSet, range?: VisibleRange): Indexed<readonly ByteString[]> {
    const keys = separator === "" ? this.#entries(prefix, range).map(({ key }) => key) : this.#folders(prefix, separator, range ?? EVERYTHING);
    return indexed(this.#prefixIndex(prefix, watch), keys);
  }

  #entries(prefix: ByteString, range: VisibleRange | undefined): KvEntry[] {
    const { rows } = this.#from.tables.kv;
    if (range === undefined) return rows.valuesUnder(prefix);
    const entries: KvEntry[] = [];
    rows.scan(startOf(prefix, range), (key, entry) => {
      if (!key.startsWith(prefix)) return false;
      return !range.isVisible(entry.key) || entries.push(entry) !== range.limit;
    });
    return entries;
  }

  /** Goes from folder to folder, not from key to key. */
  #folders(prefix: ByteString, separator: ByteString, range: VisibleRange): ByteString[] {
    const { rows } = this.#from.tables.kv;
    const names: ByteString[] = [];
    for (let from: string | undefined = startOf(prefix, range); from !== undefined; ) {
      const key = rows.ceiling(from);
      if (key === undefined || !key.startsWith(prefix)) break;
      const at = key.indexOf(separator, prefix.length);
      const name = (at < 0 ? key : key.slice(0, at + separator.length)) as ByteString;
      if ((range.after === "" || name > range.after) && range.isVisible(name) && names.push(name) === range.limit) break;
      from = at < 0 ? `${key}\0` : prefixEnd(name);
    }
    return names;
  }

  #prefixIndex(prefix: ByteString, watch: WatchSet | undefined): number {
    const { kv, tombstones } = this.#from.tables;
    if (watch !== undefined && kv.rows.ceiling(prefix)?.startsWith(prefix)) watch.add(this.#from.hub, "prefix", prefix);
    else this.#watchMissing(prefix, watch);
    if (prefix === "") return this.#tableIndex();
    const index = Math.max(kv.rows.maxUnder(prefix), tombstones.rows.maxUnder(prefix));
    return index === 0 ? this.#tableIndex() : index;
  }

  #tableIndex(): number {
    return this.#from.tables.indexOf("kvs", "tombstones");
  }

  #watchMissing(key: ByteString, watch: WatchSet | undefined): void {
    if (watch === undefined) return;
    const { rows } = this.#from.tables.kv;
    const shared = Math.max(sharedLength(key, rows.below(key)), sharedLength(key, rows.ceiling(key)));
    watch.add(this.#from.hub, "prefix", key.slice(0, shared));
  }
}

function startOf(prefix: string, { after }: KeyRange): string {
  return after === "" || after < prefix ? prefix : `${after}\0`;
}

function sharedLength(a: string, b: string | undefined): number {
  if (b === undefined) return 0;
  let length = 0;
  while (length < a.length && length < b.length && a.charCodeAt(length) === b.charCodeAt(length)) length += 1;
  return length;
}
