// The hashes by which servers compare their replicas. Servers of different versions must agree on
// them, so the form of a row's text never changes.

import { createHash, type Hash } from "node:crypto";
import type { CowTree } from "../../lib/util/collections/cow-tree.ts";
import type { Exhaustive } from "../../lib/util/objects.ts";
import type { KvEntry } from "../../model/index.ts";
import type { StateTables } from "../state/index.ts";

/** Characters that one step hashes, which takes well under a millisecond. */
const CHARACTERS_PER_STEP = 32 * 1024;

/**
 * Returns the hash of each table by its name, in short steps. It omits empty tables, so a version
 * can add one. The tables must not change meanwhile.
 */
export function* hashTables(tables: StateTables): Generator<void, Record<string, string>> {
  const trees = new Map<string, CowTree<unknown> | undefined>();
  for (const [name, table] of tables.stored)
    if (table !== tables.objects) trees.set(name, table.trees[0]);
  for (const [name, rows] of Object.entries(tables.objects.rows))
    trees.set(`objects.${name}`, rows as CowTree<unknown>);
  const hashes: Record<string, string> = {};
  for (const [name, tree] of trees) {
    if (tree === undefined || tree.size === 0) continue;
    const hash = createHash("sha256");
    if (name === "kv") yield* addRows(hash, tables.kv.rows, formatKvEntry);
    else yield* addRows(hash, tree, formatCanonically);
    hashes[name] = hash.digest("hex").slice(0, 32);
  }
  return hashes;
}

function* addRows<Row>(
  hash: Hash,
  tree: CowTree<Row>,
  format: (row: Row) => string,
): Generator<void> {
  let text = "";
  for (const [key, row] of tree.entries()) {
    text += formatString(key) + format(row);
    if (text.length < CHARACTERS_PER_STEP) continue;
    hash.update(text);
    text = "";
    yield;
  }
  hash.update(text);
}

/** The fields that the hash covers. The caller of `formatKvEntry` adds the key. */
type HashedKvEntry = Exhaustive<
  KvEntry,
  | "key"
  | "value"
  | "flags"
  | "lockIndex"
  | "session"
  | "createIndex"
  | "modifyIndex"
  | "expiresAfterMs"
>;

/** Formats a key's entry without listing and sorting its fields, because there can be millions. */
function formatKvEntry(entry: HashedKvEntry): string {
  const { value, flags, session, lockIndex, createIndex, modifyIndex, expiresAfterMs = "" } = entry;
  const numbers = `${flags},${lockIndex},${createIndex},${modifyIndex},${expiresAfterMs};`;
  return formatString(value) + formatString(session) + numbers;
}

/** Formats a value so that neither the order of its fields nor an undefined field matters. */
function formatCanonically(value: unknown): string {
  if (typeof value === "string") return formatString(value);
  if (typeof value !== "object" || value === null) return `${value ?? null};`;
  if (value instanceof Uint8Array) return `<${Buffer.from(value).toString("base64")}>`;
  if (Array.isArray(value)) return `[${value.map(formatCanonically).join("")}]`;
  const fields = value as Readonly<Record<string, unknown>>;
  let text = "{";
  for (const name of Object.keys(fields).sort())
    if (fields[name] !== undefined) text += formatString(name) + formatCanonically(fields[name]);
  return `${text}}`;
}

function formatString(text: string): string {
  return `${text.length}:${text}`;
}

/** Returns the hash of a whole store, given the result of `hashTables`. */
export function combineHashes(hashes: Readonly<Record<string, string>>): string {
  const text = Object.entries(hashes).sort().join();
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}
