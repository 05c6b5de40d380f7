import { writeJson } from "../../lib/util/json.ts";
import type { KvPair } from "./kv.ts";

/** The parts of an entry that a restore brings back. Its lock is not among them. */
export interface RestoreEntry extends Pick<KvPair, "key" | "value" | "flags"> {
  /** The exact name of a key that is not UTF-8. */
  readonly keyBytes?: Buffer;
  readonly expiresAfterMs?: number | undefined;
}

export interface RestoreChange {
  readonly action: "create" | "update" | "delete";
  readonly key: string;
  /** The entry to write, or to delete. */
  readonly entry: RestoreEntry;
  readonly current: KvPair | undefined;
  /** A restore skips a locked key, because changing it could give the lock two holders. */
  readonly isLocked: boolean;
}

export interface RestorePlan {
  readonly prefix: string;
  readonly changes: readonly RestoreChange[];
  /** The keys, or with `recurse`, prefixes, that stay as they are because their past was purged. */
  readonly purged: readonly { readonly keyBytes: Buffer; readonly recurse: boolean }[];
}

export type PurgedKeys = RestorePlan["purged"][number];

const MAX_BATCH_KEYS = 500;
const MAX_BATCH_BYTES = 512 * 1024;

/** Returns the changes that turn the `existing` entries into the `wanted` ones, in key order. */
export function buildPlan(
  prefix: string,
  existing: readonly (KvPair & RestoreEntry)[],
  wanted: readonly (RestoreEntry | PurgedKeys)[],
): RestorePlan {
  const purged = wanted.filter((row) => "recurse" in row);
  const unmatched = new Map(existing.map((entry) => [identifyKey(entry), entry]));
  const changes: RestoreChange[] = [];
  const add = (action: RestoreChange["action"], entry: RestoreEntry, current?: KvPair): number =>
    changes.push({ action, key: entry.key, entry, current, isLocked: Boolean(current?.session) });
  for (const entry of wanted.filter((row) => "value" in row)) {
    const id = identifyKey(entry);
    const current = unmatched.get(id);
    unmatched.delete(id);
    if (current === undefined) add("create", entry);
    else if (!isSameContent(current, entry)) add("update", entry, current);
  }
  for (const current of unmatched.values())
    if (!purged.some((keys) => includesEntry(keys, current))) add("delete", current, current);
  return { prefix, changes: changes.sort((a, b) => (a.key < b.key ? -1 : 1)), purged };
}

function includesEntry({ keyBytes, recurse }: PurgedKeys, entry: RestoreEntry): boolean {
  const name = entry.keyBytes ?? Buffer.from(entry.key);
  return keyBytes.equals(recurse ? name.subarray(0, keyBytes.length) : name);
}

/** Yields the bodies of the requests that apply changes. */
export function* encodeBatches(changes: readonly RestoreChange[]): Generator<string> {
  const rows: string[] = [];
  let bytes = 0;
  for (const { action, entry, current } of changes) {
    const { value, flags, expiresAfterMs } = entry;
    const row = writeJson({
      Action: action,
      KeyBase64: encodeKey(entry),
      ExpectedIndex: current?.modifyIndex ?? 0,
      ...(action !== "delete" && { Value: value.toString("base64"), Flags: flags }),
      ...(expiresAfterMs !== undefined && { ExpiresAfterMs: expiresAfterMs }),
    });
    if (rows.length === MAX_BATCH_KEYS || (bytes > 0 && bytes + row.length > MAX_BATCH_BYTES)) {
      yield `[${rows.splice(0).join(",")}]`;
      bytes = 0;
    }
    rows.push(row);
    bytes += row.length;
  }
  if (rows.length > 0) yield `[${rows.join(",")}]`;
}

/** Tells keys apart even if their invalid bytes decode to the same replacement character. */
function identifyKey(entry: RestoreEntry): string {
  return entry.key.includes("\ufffd") ? `\ufffd${encodeKey(entry)}` : entry.key;
}

function encodeKey({ key, keyBytes = Buffer.from(key) }: RestoreEntry): string {
  return keyBytes.toString("base64");
}

function isSameContent(a: RestoreEntry, b: RestoreEntry): boolean {
  return a.value.equals(b.value) && a.flags === b.flags && a.expiresAfterMs === b.expiresAfterMs;
}
