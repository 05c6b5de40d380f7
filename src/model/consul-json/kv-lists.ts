import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { compileLiteral, JsonByteWriter } from "../../lib/util/encoding/json-bytes.ts";
import { flattenString } from "../../lib/util/flat-string.ts";
import type { KvEntry } from "../kv.ts";

/** An encoded list and the end offset of each entry in it. */
interface EncodedList {
  readonly entries: readonly KvEntry[];
  readonly ends: Uint32Array;
  readonly bytes: Buffer;
  /** Total memory, in bytes, that the cache retains for this list. */
  readonly retainedBytes: number;
  /** The number of changed versions that have been encoded from this one. */
  misses: number;
}

/** Approximate fixed memory overhead per cached list: its map entry, arrays and buffers. */
const LIST_OVERHEAD_BYTES = 1536;
/** Approximate cost of one entry, excluding its key and value. */
const ENTRY_OVERHEAD_BYTES = 160;
/**
 * A changed list from another agent replaces its cached version only at this many misses. Each
 * replaced version stays in memory until a full collection, which a small heap rarely needs.
 */
const MISSES_PER_REPLACEMENT = 16;

const LOCK_INDEX = compileLiteral('{"LockIndex":');
const KEY = compileLiteral(',"Key":');
const NO_FLAGS = compileLiteral(',"Flags":0');
const VALUE = compileLiteral(',"Value":"');
const CREATE_INDEX = compileLiteral(',"CreateIndex":');
const MODIFY_INDEX = compileLiteral(',"ModifyIndex":');

const out = new JsonByteWriter();

/** Encodes a page of a large list, with a comma before each entry. */
export function writeKvPage(entries: readonly KvEntry[]): Buffer {
  for (const entry of entries) {
    out.ascii(",");
    writeEntry(entry);
  }
  return out.take();
}

/**
 * Encodes lists of KV entries as JSON and stores the results in an LRU cache. If a cached list has
 * changed, only its new or modified entries are encoded again.
 */
export class KvListCache {
  /** Cached lists by name. */
  readonly #cache: LruCache<string, EncodedList>;
  readonly #maxBytes: number;
  /**
   * A weak reference to the most recent list that was too large to cache. Requests can reuse the
   * list until it is garbage-collected.
   */
  #oversized: WeakRef<EncodedList> | undefined;
  /** The argument of the latest encoding, which the blocking queries of one change share. */
  #latest: (Pick<EncodedList, "entries" | "bytes"> & { readonly name: string }) | undefined;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#cache = new LruCache(maxBytes);
  }

  /**
   * Returns the encoded list. `name` is the cache key. The caller must not modify the returned
   * buffer.
   */
  write(name: string, entries: readonly KvEntry[]): Buffer {
    if (entries === this.#latest?.entries && name === this.#latest.name) return this.#latest.bytes;
    const cached = this.#cache.peek(name);
    const before = cached ?? this.#oversized?.deref();
    const same = before === undefined ? 0 : countEqualEntries(before, 0, entries, 0);
    if (before !== undefined && same === entries.length && same === before.entries.length) {
      if (cached !== undefined) this.#store(name, cached);
      return before.bytes;
    }
    const encoded = this.#encode(name, entries, before);
    const isCopy = cached !== undefined && encoded.entries.some((one, at) => one !== entries[at]);
    this.#store(name, isCopy && ++cached.misses < MISSES_PER_REPLACEMENT ? cached : encoded);
    if (encoded.retainedBytes <= this.#maxBytes)
      this.#latest = { name, entries, bytes: encoded.bytes };
    return encoded.bytes;
  }

  #encode(name: string, entries: readonly KvEntry[], before: EncodedList | undefined): EncodedList {
    const ends = new Uint32Array(entries.length);
    const known = before?.entries ?? [];
    // Entries from another agent are new copies. Retain the cached ones, to avoid GC promotion.
    const retained = entries.slice();
    out.ascii("[");
    let seen = 0;
    for (let at = 0; at < entries.length; ) {
      const entry = entries[at] as KvEntry;
      if (at > 0) out.ascii(",");
      while (seen < known.length && (known[seen] as KvEntry).key < entry.key) seen += 1;
      const same = before === undefined ? 0 : countEqualEntries(before, seen, entries, at);
      if (before === undefined || same === 0) {
        writeEntry(entry);
        ends[at] = out.size;
        at += 1;
        continue;
      }
      const from = getStartOffset(before, seen);
      const moved = out.size - from;
      out.bytes(before.bytes.subarray(from, before.ends[seen + same - 1]));
      for (const last = at + same; at < last; at++, seen++) {
        ends[at] = (before.ends[seen] as number) + moved;
        retained[at] = known[seen] as KvEntry;
      }
    }
    out.ascii("]");
    const bytes = out.take();
    return {
      entries: retained,
      misses: 0,
      ends,
      bytes,
      retainedBytes: estimateRetainedBytes(name, entries, bytes),
    };
  }

  #store(name: string, encoded: EncodedList): void {
    if (encoded.retainedBytes > this.#maxBytes) {
      this.#cache.delete(name);
      this.#oversized = new WeakRef(encoded);
      return;
    }
    // Copy the name, because a sliced string would keep the entire request line in memory.
    this.#cache.set(flattenString(name), encoded, { size: Math.ceil(encoded.retainedBytes) });
  }
}

/**
 * Estimates the memory that a cached list retains: the JSON text, its compressed copy, and the
 * entries. The entries are included because the cache may hold the only reference to them.
 */
function estimateRetainedBytes(name: string, entries: readonly KvEntry[], text: Buffer): number {
  let bytes = LIST_OVERHEAD_BYTES + name.length + text.buffer.byteLength + text.length;
  for (const { key, value } of entries) bytes += ENTRY_OVERHEAD_BYTES + key.length + value.length;
  return bytes;
}

function getStartOffset({ ends }: EncodedList, at: number): number {
  return at === 0 ? 1 : (ends[at - 1] as number) + 1;
}

/** Counts the consecutive entries that are equal in both lists, starting at the given positions. */
function countEqualEntries(
  { entries: known }: EncodedList,
  from: number,
  entries: readonly KvEntry[],
  at: number,
): number {
  const maxCount = Math.min(known.length - from, entries.length - at);
  let same = 0;
  while (same < maxCount && isSame(known[from + same] as KvEntry, entries[at + same] as KvEntry))
    same += 1;
  return same;
}

/**
 * Reports whether two entries are equal. Entries from local state can be compared by reference, but
 * entries from another server must be compared field by field.
 */
function isSame(a: KvEntry, b: KvEntry): boolean {
  if (a === b) return true;
  const isSameWrite =
    a.modifyIndex === b.modifyIndex &&
    a.createIndex === b.createIndex &&
    a.lockIndex === b.lockIndex &&
    a.flags === b.flags;
  return isSameWrite && a.session === b.session && a.key === b.key && a.value === b.value;
}

function writeEntry(entry: KvEntry): void {
  const { lockIndex, key, flags, value, session, createIndex, modifyIndex } = entry;
  out.literal(LOCK_INDEX);
  out.whole(lockIndex);
  out.literal(KEY);
  out.quoted(key);
  if (flags === 0n) out.literal(NO_FLAGS);
  else out.ascii(`,"Flags":${flags}`);
  if (value.length === 0) out.ascii(',"Value":null');
  else {
    out.literal(VALUE);
    out.base64(value);
    out.ascii('"');
  }
  if (session !== "") out.ascii(`,"Session":"${session}"`);
  out.literal(CREATE_INDEX);
  out.whole(createIndex);
  out.literal(MODIFY_INDEX);
  out.whole(modifyIndex);
  out.ascii("}");
}
