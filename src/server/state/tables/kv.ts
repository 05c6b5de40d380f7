import { unreachable } from "../../../lib/util/assert.ts";
import { type ByteString, bytesToByteString } from "../../../lib/util/byte-string.ts";
import { goQuote } from "../../../lib/util/go-quote.ts";
import { record, whole } from "../../../lib/util/shape.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import type { KvEntry, KvWrite } from "../../../model/index.ts";
import { command, quiet } from "../command.ts";
import { FALSE, Refusal, TRUE } from "../outcome.ts";
import type { WriteTx } from "../tx.ts";
import { compound, under } from "./keys.ts";
import { packKvWrite, unpackKvWrite } from "./kv-write.ts";
import { foldSessionId, sessionIdFault } from "./session-id.ts";
import type { Tables } from "./tables.ts";

export const KV_COMMANDS = {
  "kv.write": command({
    number: 1,
    since: 0,
    neverHalfDone: true,
    body: unpackKvWrite,
    pack: packKvWrite,
    unchecked: true,
    apply: (tx, write: KvWrite) => (applyKvWrite(tx, write) ? TRUE : FALSE),
  }),
  /** Forgets tombstones up to this index, so that they do not grow for ever. */
  "kv.reap": command({
    number: 2,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly upTo: number }>({ upTo: whole }),
    apply: quiet((tx, { upTo }) => applyKvReap(tx, upTo)),
  }),
};

type Put = Extract<KvWrite, { readonly value: Uint8Array }>;

/** One write. False: its condition did not hold. Consul api-docs, KV store. Throws `Refusal`, with nothing changed. */
export function applyKvWrite(tx: WriteTx, write: KvWrite): boolean {
  switch (write.verb) {
    case "set":
      return set(tx, write);
    case "cas":
      return cas(tx, write);
    case "lock":
      return lock(tx, write);
    case "unlock":
      return unlock(tx, write);
    case "delete":
      deleteKey(tx, write.key);
      return true;
    case "delete-cas":
      return deleteCas(tx, write);
    case "delete-tree":
      deleteTree(tx, write.prefix);
      return true;
    default:
      return unreachable(write);
  }
}

/** Whether the write has a condition that does not hold: then it changes nothing and is answered with false. What is refused with a message is not in vain. */
export function isInVain({ kv, sessions }: Tables, write: KvWrite): boolean {
  switch (write.verb) {
    case "cas":
      return (kv.rows.get(write.key)?.modifyIndex ?? 0) !== write.index;
    case "delete-cas": {
      const old = kv.rows.get(write.key);
      return old !== undefined && old.modifyIndex !== write.index;
    }
    case "lock": {
      const holder = kv.rows.get(write.key)?.session ?? "";
      if (holder === "" || sessionIdFault(write.session) !== undefined) return false;
      const session = sessions.rows.get(foldSessionId(write.session))?.id;
      return session !== undefined && holder !== session;
    }
    case "unlock":
      return write.session !== "" && kv.rows.get(write.key)?.session !== write.session;
    default:
      return false;
  }
}

/** Forgets tombstones up to the index: a list under such a prefix falls back to the indexes of what is there. */
export function applyKvReap(tx: WriteTx, upTo: number): void {
  const old: string[] = [];
  tx.tables.tombstones.rows.scan("", (key, index) => {
    if (index <= upTo) old.push(key);
    return true;
  });
  for (const key of old) tx.tables.tombstones.rows.delete(key);
}

/** Frees a key whose session has ended. */
export function releaseKey(tx: WriteTx, key: ByteString): void {
  const entry = tx.tables.kv.rows.get(key);
  if (entry !== undefined) put(tx, entry, { ...STABLE_SHAPE, ...entry, session: "", modifyIndex: tx.index });
}

export function deleteKey(tx: WriteTx, key: ByteString): void {
  const entry = tx.tables.kv.remove(key);
  if (entry === undefined) return;
  bury(tx, key);
  tx.bump("kvs");
  tx.changedKey(key);
  tx.tell({ kind: "happened", what: { kind: "key", key, change: "delete", index: tx.index, value: undefined, before: entry.value } });
}

/** A plain set keeps the session and puts the lock index back to 0, as Consul 1.8.7 does. */
function set(tx: WriteTx, write: Put): true {
  const old = tx.tables.kv.rows.get(write.key);
  put(tx, old, entryOf(tx, write, old, { lockIndex: 0, session: old?.session ?? "" }));
  return true;
}

function cas(tx: WriteTx, write: Put & { readonly index: number }): boolean {
  return isInVain(tx.tables, write) ? false : set(tx, write);
}

function lock(tx: WriteTx, write: Put & { readonly session: string }): boolean {
  requireSession(write.session);
  const fault = sessionIdFault(write.session);
  if (fault !== undefined) throw new Refusal(fault);
  const session = tx.tables.sessions.rows.get(foldSessionId(write.session))?.id;
  if (session === undefined) throw new Refusal(`invalid session ${goQuote(write.session)}`);
  if (isInVain(tx.tables, write)) return false;
  const old = tx.tables.kv.rows.get(write.key);
  const lockIndex = (old?.lockIndex ?? 0) + (old?.session === session ? 0 : 1);
  put(tx, old, entryOf(tx, write, old, { lockIndex, session }));
  return true;
}

function unlock(tx: WriteTx, write: Put & { readonly session: string }): boolean {
  requireSession(write.session);
  const old = tx.tables.kv.rows.get(write.key);
  if (old === undefined || isInVain(tx.tables, write)) return false;
  put(tx, old, entryOf(tx, write, old, { lockIndex: old.lockIndex, session: "" }));
  return true;
}

function requireSession(session: string): void {
  if (session === "") throw new Refusal("missing session");
}

/** True also when there was nothing to delete. */
function deleteCas(tx: WriteTx, write: Extract<KvWrite, { readonly verb: "delete-cas" }>): boolean {
  if (isInVain(tx.tables, write)) return false;
  deleteKey(tx, write.key);
  return true;
}

/** One tombstone for all: whoever lists below the prefix finds nothing there, and then the index of the whole table counts. */
function deleteTree(tx: WriteTx, prefix: ByteString): void {
  const { kv } = tx.tables;
  const freed = locksUnder(kv, prefix);
  if (kv.rows.deletePrefix(prefix) === 0) return;
  for (const at of freed) kv.by.session.delete(at);
  if (prefix !== "") bury(tx, prefix);
  tx.bump("kvs");
  tx.changedUnder(prefix);
  tx.tell({ kind: "happened", what: { kind: "key", key: prefix, change: "delete-tree", index: tx.index, value: undefined, before: undefined } });
}

/** Where locked keys under the prefix stand in the tree of locks: looked for there or among the keys, whichever are fewer. */
function locksUnder({ rows, by }: Tables["kv"], prefix: ByteString): readonly string[] {
  const found: string[] = [];
  let left = by.session.size;
  if (left === 0) return found;
  rows.scan(prefix, (at, { key, session }) => {
    if (!at.startsWith(prefix)) return false;
    if (session !== "") found.push(compound(session, key));
    left -= 1;
    return left >= 0;
  });
  if (left >= 0) return found;
  found.length = 0;
  by.session.scan("", (at, { key }) => {
    if (key.startsWith(prefix)) found.push(at);
    return true;
  });
  return found;
}

function bury(tx: WriteTx, key: ByteString): void {
  tx.tables.tombstones.rows.set(key, tx.index);
  tx.bump("tombstones");
  const last = tx.events.at(-1);
  if (last?.kind !== "tombstone") tx.tell({ kind: "tombstone", index: tx.index });
}

function entryOf(tx: WriteTx, write: Put, old: KvEntry | undefined, held: { readonly lockIndex: number; readonly session: string }): KvEntry {
  const createIndex = old?.createIndex ?? tx.index;
  const value = bytesToByteString(write.value);
  // The old key's text is kept, so that a key that is written again and again does not hold one string in the row and another in the tree.
  return { key: old?.key ?? write.key, value, flags: write.flags, lockIndex: held.lockIndex, session: held.session, createIndex, modifyIndex: tx.index };
}

/** Puts a row unless it would change nothing: then no index moves and nobody wakes. */
function put(tx: WriteTx, old: KvEntry | undefined, entry: KvEntry): void {
  if (old !== undefined && same(old, entry)) return;
  tx.tables.kv.put(entry);
  tx.bump("kvs");
  tx.changedKey(entry.key);
  const change = (old?.session ?? "") === entry.session ? "set" : entry.session === "" ? "unlock" : "lock";
  tx.tell({ kind: "happened", what: { kind: "key", key: entry.key, change, index: tx.index, value: entry.value, before: old?.value } });
}

function same(a: KvEntry, b: KvEntry): boolean {
  return a.value === b.value && a.flags === b.flags && a.session === b.session && a.lockIndex === b.lockIndex;
}

/** The keys that a session holds. */
export function keysHeldBy(tx: WriteTx, session: string): readonly ByteString[] {
  return tx.tables.kv.by.session.valuesUnder(under(session)).map(({ key }) => key);
}
