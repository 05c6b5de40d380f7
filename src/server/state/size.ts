/*
 * Estimates of the heap memory that rows use. They follow V8's layout on 64-bit machines and round
 * up. They serve the quota, which is checked before a command is proposed. Applying the log does
 * not depend on them, so a release may change them.
 */

/** Overhead of one tree entry: its two slots in a half-full node, and its key's string header. */
const TREE_ENTRY_BYTES = 64;
/** Overhead of one KV entry: the row object, its flags and its value's string header. */
const KV_ENTRY_BYTES = 128;
/** Overhead of a lifetime: its field and the timer's row, without the timer's copy of the key. */
const KEY_TIMER_BYTES = 192;
const STRING_BYTES = 24;
const BOXED_NUMBER_BYTES = 16;
const OBJECT_BYTES = 56;
const ARRAY_BYTES = 48;
const BUFFER_BYTES = 112;
const SLOT_BYTES = 8;
/**
 * V8 stores an object with many properties as a hash table, whose keys are not shared with other
 * objects. Properties after the first `MAX_FAST_PROPERTIES` are charged accordingly.
 */
const MAX_FAST_PROPERTIES = 32;
const HASH_TABLE_ENTRY_BYTES = 80;
const TWO_BYTE_CHARACTER = /[\u0100-\uffff]/;

/**
 * Caches sizes by spec object. The versions of a row, and the tasks of a service, usually refer to
 * the same spec, which is then measured only once.
 */
const SHARED_VALUE_SIZES = new WeakMap<object, number>();

/** Returns the size of an entry in a secondary index, or of a tombstone. */
export function measureIndexEntry(key: string): number {
  return TREE_ENTRY_BYTES + key.length;
}

interface KvContent {
  readonly value: { readonly length: number };
  readonly expiresAfterMs?: number | undefined;
}

export function measureKvEntry(key: string, { value, expiresAfterMs }: KvContent): number {
  const timerBytes = expiresAfterMs === undefined ? 0 : KEY_TIMER_BYTES + key.length;
  return TREE_ENTRY_BYTES + KV_ENTRY_BYTES + key.length + value.length + timerBytes;
}

/** Returns the size of a row of plain data and its primary key. */
export function measureRow(key: string, row: unknown): number {
  return measureIndexEntry(key) + measureValue(row);
}

/**
 * Like `measureRow`, but caches the size of the row's `spec`. A spec that several tasks share counts
 * once for each task, because each task may hold its own copy after a snapshot is restored.
 */
export function measureObjectRow(key: string, row: object): number {
  return measureIndexEntry(key) + measureObject(row, "spec");
}

/** Returns the size of plain, acyclic data. The pointer to it counts toward its container. */
export function measureValue(value: unknown): number {
  switch (typeof value) {
    case "string":
      if (value === "") return 0;
      return STRING_BYTES + value.length * (TWO_BYTE_CHARACTER.test(value) ? 2 : 1);
    case "number":
      return (value | 0) === value ? 0 : BOXED_NUMBER_BYTES;
    case "bigint":
      return BOXED_NUMBER_BYTES + SLOT_BYTES;
    case "object":
      if (value === null) return 0;
      if (Array.isArray(value)) return measureArray(value);
      return ArrayBuffer.isView(value) ? BUFFER_BYTES + value.byteLength : measureObject(value);
    default:
      return 0;
  }
}

function measureArray(items: readonly unknown[]): number {
  let bytes = ARRAY_BYTES;
  for (const item of items) bytes += SLOT_BYTES + measureValue(item);
  return bytes;
}

function measureObject(fields: object, cachedField?: string): number {
  let bytes = OBJECT_BYTES;
  let count = 0;
  for (const name in fields) {
    const value: unknown = fields[name as keyof object];
    // Decoding drops undefined fields, and a request must measure the same as its stored row.
    if (value === undefined) continue;
    bytes += ++count > MAX_FAST_PROPERTIES ? HASH_TABLE_ENTRY_BYTES : SLOT_BYTES;
    bytes += name.length + (name === cachedField ? measureShared(value) : measureValue(value));
  }
  return bytes;
}

function measureShared(value: unknown): number {
  if (typeof value !== "object" || value === null) return measureValue(value);
  let bytes = SHARED_VALUE_SIZES.get(value);
  if (bytes === undefined) {
    bytes = measureValue(value);
    SHARED_VALUE_SIZES.set(value, bytes);
  }
  return bytes;
}
