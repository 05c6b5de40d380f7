import { assertNever } from "../../../lib/util/assert.ts";
import { type ByteString, bytesToByteString } from "../../../lib/util/byte-string.ts";
import { quoteGoBytes, quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import type { KvEntry, KvWriteOp } from "../../../model/index.ts";
import type { KeyChange } from "../change-log.ts";
import { defineCommand } from "../command.ts";
import { COMMAND_RESULT_FALSE, type CommandOutcome, CommandRejectedError } from "../outcome.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { buildCompoundKey, buildCompoundKeyPrefix } from "./keys.ts";
import type { KeyTimer } from "./kv-timers.ts";
import { addTombstone, addTreeTombstone } from "./kv-tombstones.ts";
import { packKvWrite, unpackKvWrite } from "./kv-write.ts";
import { normalizeSessionId, validateSessionId } from "./session-id.ts";
import type { StateTables } from "./tables.ts";

export const KV_COMMANDS = {
  "kv.write": defineCommand({
    number: 1,
    since: 0,
    body: unpackKvWrite,
    pack: packKvWrite,
    unchecked: true,
    apply: (tx, write: KvWriteOp): CommandOutcome<boolean> & { readonly index?: number } =>
      applyKvWrite(tx, write)
        ? { kind: "done", value: true, index: tx.unchangedKeyIndex ?? tx.index }
        : COMMAND_RESULT_FALSE,
  }),
};

type Put = Extract<KvWriteOp, { readonly value: Uint8Array }> & {
  readonly expiresAfterMs?: number | undefined;
};

/**
 * Applies one KV write. Returns false if its condition fails. Throws `CommandRejectedError` before
 * changing anything.
 */
export function applyKvWrite(tx: WriteTx, write: KvWriteOp): boolean {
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
      return assertNever(write);
  }
}

/**
 * Returns true if the write's check-and-set or lock condition fails, which makes the write a no-op.
 * An invalid write does not count as a failed condition.
 */
export function failsKvCondition({ kv, sessions }: StateTables, write: KvWriteOp): boolean {
  switch (write.verb) {
    case "cas":
      return (kv.rows.get(write.key)?.modifyIndex ?? 0) !== write.index;
    case "delete-cas": {
      const old = kv.rows.get(write.key);
      return old !== undefined && old.modifyIndex !== write.index;
    }
    case "lock": {
      const holder = kv.rows.get(write.key)?.session ?? "";
      if (holder === "" || validateSessionId(write.session) !== undefined) return false;
      const session = sessions.rows.get(normalizeSessionId(write.session))?.id;
      return session !== undefined && holder !== session;
    }
    case "unlock":
      return write.session !== "" && kv.rows.get(write.key)?.session !== write.session;
    default:
      return false;
  }
}

/** Releases the lock on a key whose session has ended. */
export function releaseKeyLock(tx: WriteTx, key: ByteString): void {
  const entry = tx.tables.kv.rows.get(key);
  if (entry !== undefined)
    put(
      tx,
      entry,
      { ...V8_SPREAD_WORKAROUND, ...entry, session: "", modifyIndex: tx.index },
      "session",
    );
}

export function deleteKey(tx: WriteTx, key: ByteString, cause?: KeyChange["cause"]): void {
  const entry = tx.tables.kv.remove(key);
  if (entry === undefined) return;
  if (entry.expiresAfterMs !== undefined) tx.tables.keyTimers.remove(key);
  addTombstone(tx, key);
  tx.bump("kvs");
  tx.changedKey(key, entry, undefined, cause);
}

/** Sets a key. Keeps the session and resets the lock index to 0, as Consul 1.8.7 does. */
function set(tx: WriteTx, write: Put): true {
  const old = tx.tables.kv.rows.get(write.key);
  const entry = buildEntry(tx, write, old, { lockIndex: 0, session: old?.session ?? "" });
  const { expiresAfterMs } = write;
  if (expiresAfterMs !== undefined) restartTimer(tx, entry);
  put(tx, old, expiresAfterMs === undefined ? entry : { expiresAfterMs, ...entry });
  return true;
}

/** Rejects a locked key, whose expiry would free the lock without a lock delay. */
function restartTimer(tx: WriteTx, { key, session }: KvEntry): void {
  if (session !== "")
    throw new CommandRejectedError(
      `key ${quoteGoBytes(key)} is locked and cannot expire`,
      "conflict",
    );
  tx.tables.keyTimers.put({ key, index: tx.index, deadlineMs: 0 });
  tx.emit({ kind: "key-timer" });
}

function cas(tx: WriteTx, write: Put & { readonly index: number }): boolean {
  return failsKvCondition(tx.tables, write) ? false : set(tx, write);
}

function lock(tx: WriteTx, write: Put & { readonly session: string }): boolean {
  requireSession(write.session);
  const problem = validateSessionId(write.session);
  if (problem !== undefined) throw new CommandRejectedError(problem);
  const session = tx.tables.sessions.rows.get(normalizeSessionId(write.session))?.id;
  if (session === undefined)
    throw new CommandRejectedError(`invalid session ${quoteGoString(write.session)}`);
  if (failsKvCondition(tx.tables, write)) return false;
  const old = tx.tables.kv.rows.get(write.key);
  const lockIndex = (old?.lockIndex ?? 0) + (old?.session === session ? 0 : 1);
  put(tx, old, buildEntry(tx, write, old, { lockIndex, session }));
  return true;
}

function unlock(tx: WriteTx, write: Put & { readonly session: string }): boolean {
  requireSession(write.session);
  const old = tx.tables.kv.rows.get(write.key);
  if (old === undefined || failsKvCondition(tx.tables, write)) return false;
  put(tx, old, buildEntry(tx, write, old, { lockIndex: old.lockIndex, session: "" }));
  return true;
}

function requireSession(session: string): void {
  if (session === "") throw new CommandRejectedError("missing session");
}

/** Deletes a key with check-and-set. Deleting a missing key also counts as success. */
function deleteCas(
  tx: WriteTx,
  write: Extract<KvWriteOp, { readonly verb: "delete-cas" }>,
): boolean {
  if (failsKvCondition(tx.tables, write)) return false;
  deleteKey(tx, write.key);
  return true;
}

function deleteTree(tx: WriteTx, prefix: ByteString): void {
  const { kv } = tx.tables;
  const locks = kv.by.session;
  const deleted = kv.rows.freezeUnder(prefix);
  if (kv.rows.deletePrefix(prefix) === 0) return;
  if (locks.size > 0) {
    // Scan either the deleted entries or the locked ones, whichever are fewer.
    const candidates = (deleted.size <= locks.size ? deleted : locks.freeze()).entries();
    tx.defer(unindexLocks(kv, candidates, prefix));
  }
  const timers = tx.tables.keyTimers.rows;
  if (timers.size > 0) tx.defer(removeTimers(tx.tables, timers.freezeUnder(prefix).entries()));
  addTreeTombstone(tx, prefix);
  tx.bump("kvs");
  tx.changedUnder(prefix, deleted);
}

/**
 * Removes deleted entries from the session index. Skips those that are not under `prefix`, and
 * those that the same session has locked again later in the transaction.
 */
function* unindexLocks(
  { by, rows }: StateTables["kv"],
  entries: Iterable<readonly [string, KvEntry]>,
  prefix: ByteString,
): Steps {
  for (const [, { key, session }] of entries) {
    if (session !== "" && key.startsWith(prefix) && rows.get(key)?.session !== session)
      by.session.delete(buildCompoundKey(session, key));
    yield 1;
  }
}

/** Removes the timers of deleted keys, except those that the transaction has set again. */
function* removeTimers(tables: StateTables, timers: Iterable<readonly [string, KeyTimer]>): Steps {
  for (const [key] of timers) {
    if (tables.kv.rows.get(key)?.expiresAfterMs === undefined) tables.keyTimers.remove(key);
    yield 1;
  }
}

function buildEntry(
  tx: WriteTx,
  write: Put,
  old: KvEntry | undefined,
  held: { readonly lockIndex: number; readonly session: string },
): KvEntry {
  const createIndex = old?.createIndex ?? tx.index;
  const value = bytesToByteString(write.value);
  // Reuse the old key string, so that the row and the tree share one copy.
  return {
    key: old?.key ?? write.key,
    value,
    flags: write.flags,
    lockIndex: held.lockIndex,
    session: held.session,
    createIndex,
    modifyIndex: tx.index,
  };
}

/** Stores an entry unless it is unchanged, in which case no index advances and no watcher wakes. */
function put(
  tx: WriteTx,
  old: KvEntry | undefined,
  entry: KvEntry,
  cause?: KeyChange["cause"],
): void {
  if (old !== undefined && isSameEntry(old, entry)) {
    tx.unchangedKeyIndex = old.modifyIndex;
    return;
  }
  if (old?.expiresAfterMs !== undefined && entry.expiresAfterMs === undefined)
    tx.tables.keyTimers.remove(entry.key);
  tx.tables.kv.put(entry);
  tx.bump("kvs");
  tx.changedKey(entry.key, old, entry, cause);
}

function isSameEntry(a: KvEntry, b: KvEntry): boolean {
  return (
    a.value === b.value &&
    a.flags === b.flags &&
    a.expiresAfterMs === b.expiresAfterMs &&
    a.session === b.session &&
    a.lockIndex === b.lockIndex
  );
}

/** Returns the entries that a session has locked. */
export function listEntriesLockedBySession(tx: WriteTx, session: string): readonly KvEntry[] {
  return tx.tables.kv.by.session.valuesUnder(buildCompoundKeyPrefix(session));
}
