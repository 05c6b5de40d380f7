import { flatString } from "../../lib/util/flat-string.ts";
import { quoteJsonBytes } from "../../lib/util/json.ts";
import { JsonBytes } from "../../lib/util/json-bytes.ts";
import type { KvEntry } from "../kv.ts";

/** The text of a list, and where in it that of each entry ends. */
interface Written {
  readonly entries: readonly KvEntry[];
  readonly ends: Uint32Array;
  readonly bytes: Buffer;
  /** All the memory that caching this list keeps alive. */
  readonly retainedBytes: number;
}

/** Approximate cost of the objects around one list: map entry, arrays and buffers. */
const LIST_OVERHEAD_BYTES = 1536;
/** Approximate cost of one entry, excluding its key and value. */
const ENTRY_OVERHEAD_BYTES = 160;

/**
 * Writes lists of keys as `writeKvEntry` has them. Of the lists that were asked for last it keeps the text: a list in which nothing has changed is
 * sent again as it is, and of another one only those entries are written that are new.
 */
export class KvLists {
  /** By name, the one that was not asked for longest first. */
  readonly #kept = new Map<string, Written>();
  readonly #maxBytes: number;
  readonly #out = new JsonBytes();
  #keptBytes = 0;
  /** The last list that was too large to cache. Its readers share it until it is collected. */
  #oversized: WeakRef<Written> | undefined;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** `name`: under which the same list is asked for again. Nobody may write to what it gives. */
  write(name: string, entries: readonly KvEntry[]): Buffer {
    const cached = this.#kept.get(name);
    const before = cached ?? this.#oversized?.deref();
    const same = before === undefined ? 0 : sameFrom(before, 0, entries, 0);
    if (before !== undefined && same === entries.length && same === before.entries.length) {
      if (cached !== undefined) this.#keep(name, cached);
      return before.bytes;
    }
    const written = this.#writeAnew(name, entries, before);
    this.#keep(name, written);
    return written.bytes;
  }

  #writeAnew(name: string, entries: readonly KvEntry[], before: Written | undefined): Written {
    const out = this.#out;
    const ends = new Uint32Array(entries.length);
    const known = before?.entries ?? [];
    out.ascii("[");
    let seen = 0;
    for (let at = 0; at < entries.length; ) {
      const entry = entries[at] as KvEntry;
      if (at > 0) out.ascii(",");
      while (seen < known.length && (known[seen] as KvEntry).key < entry.key) seen += 1;
      const same = before === undefined ? 0 : sameFrom(before, seen, entries, at);
      if (before === undefined || same === 0) {
        writeEntry(out, entry);
        ends[at] = out.size;
        at += 1;
        continue;
      }
      const from = startOf(before, seen);
      const moved = out.size - from;
      out.bytes(before.bytes.subarray(from, before.ends[seen + same - 1]));
      for (const last = at + same; at < last; at++, seen++) ends[at] = (before.ends[seen] as number) + moved;
    }
    out.ascii("]");
    const bytes = out.take();
    return { entries, ends, bytes, retainedBytes: estimateRetainedBytes(name, entries, bytes) };
  }

  #keep(name: string, written: Written): void {
    this.#forget(name);
    if (written.retainedBytes > this.#maxBytes) {
      this.#oversized = new WeakRef(written);
      return;
    }
    // The name may be a slice of a much longer request line.
    this.#kept.set(flatString(name), written);
    this.#keptBytes += written.retainedBytes;
    for (const oldest of this.#kept.keys()) {
      if (this.#keptBytes <= this.#maxBytes) return;
      this.#forget(oldest);
    }
  }

  #forget(name: string): void {
    this.#keptBytes -= this.#kept.get(name)?.retainedBytes ?? 0;
    this.#kept.delete(name);
  }
}

/**
 * Counts the text, the compressed copy that lives as long as the text does, and the entries, which
 * the store may have deleted or, on a client agent, never held.
 */
function estimateRetainedBytes(name: string, entries: readonly KvEntry[], text: Buffer): number {
  let bytes = LIST_OVERHEAD_BYTES + name.length + text.buffer.byteLength + text.length;
  for (const { key, value } of entries) bytes += ENTRY_OVERHEAD_BYTES + key.length + value.length;
  return bytes;
}

function startOf({ ends }: Written, at: number): number {
  return at === 0 ? 1 : (ends[at - 1] as number) + 1;
}

/** How many entries in a row are the same in both, from these places on. */
function sameFrom({ entries: known }: Written, from: number, entries: readonly KvEntry[], at: number): number {
  const most = Math.min(known.length - from, entries.length - at);
  let same = 0;
  while (same < most && isSame(known[from + same] as KvEntry, entries[at + same] as KvEntry)) same += 1;
  return same;
}

/** Entries of this server's own state are the same objects; those that another server has sent are not. */
function isSame(a: KvEntry, b: KvEntry): boolean {
  if (a === b) return true;
  const isSameWrite = a.modifyIndex === b.modifyIndex && a.createIndex === b.createIndex && a.lockIndex === b.lockIndex && a.flags === b.flags;
  return isSameWrite && a.session === b.session && a.key === b.key && a.value === b.value;
}

function writeEntry(out: JsonBytes, { lockIndex, key, flags, value, session, createIndex, modifyIndex }: KvEntry): void {
  out.ascii('{"LockIndex":');
  out.whole(lockIndex);
  out.ascii(',"Key":');
  out.text(quoteJsonBytes(key));
  out.ascii(',"Flags":');
  if (flags === 0n) out.ascii("0");
  else out.ascii(String(flags));
  if (value.length === 0) out.ascii(',"Value":null');
  else {
    out.ascii(',"Value":"');
    out.base64(value);
    out.ascii('"');
  }
  if (session !== "") out.ascii(`,"Session":"${session}"`);
  out.ascii(',"CreateIndex":');
  out.whole(createIndex);
  out.ascii(',"ModifyIndex":');
  out.whole(modifyIndex);
  out.ascii("}");
}
