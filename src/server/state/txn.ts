import { assertNever, BugError } from "../../lib/util/assert.ts";
import { type ByteString, utf8ToByteString } from "../../lib/util/byte-string.ts";
import { quoteGoBytes, quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { integerSchema, list, record } from "../../lib/util/schema.ts";
import {
  type CatalogVerb,
  type KvEntry,
  type KvReadOp,
  type KvWriteOp,
  type TxnError,
  type TxnOp,
  type TxnResponse,
  type TxnResult,
  txnOpSchema,
} from "../../model/index.ts";
import { defineCommand } from "./command.ts";
import { CommandRejectedError } from "./outcome.ts";
import type { Steps } from "./steps.ts";
import { applyKvWrite } from "./tables/kv.ts";
import type { WriteTx } from "./tx.ts";
import {
  createTxnCheckTarget,
  createTxnNodeTarget,
  createTxnServiceTarget,
  type TxnTarget,
} from "./txn-catalog.ts";

export const TXN_COMMANDS = {
  txn: defineCommand({
    number: 7,
    since: 0,
    body: record<{ readonly ops: readonly TxnOp[] }>({ ops: list(txnOpSchema) }),
    apply: (tx, { ops }) => applyTxn(tx, ops),
  }),
  /**
   * A transaction that also records a tombstone for each service or check that it deletes, as
   * `catalog.remove` does.
   */
  "txn.remove": defineCommand({
    number: 16,
    since: 0,
    body: record<{ readonly ops: readonly TxnOp[]; readonly at: number }>({
      ops: list(txnOpSchema),
      at: integerSchema,
    }),
    apply: (tx, { ops, at }) => applyTxn(tx, ops, at),
  }),
};

function applyTxn(tx: WriteTx, ops: readonly TxnOp[], removedAt?: number): TxnResponse {
  const { results, errors } = runTxn(tx, ops, removedAt);
  return errors.length > 0 ? { results, errors } : { results, errors, index: tx.index };
}

/**
 * Runs the operations in order, each seeing the effects of earlier ones. Continues after a failure
 * so that all errors are reported, with Consul's messages. The caller rolls back if there are any.
 * If `removedAt` (Unix time in milliseconds) is set, deletions of services and checks are recorded
 * as removals. The response is complete only when the deferred work of `tx` has run.
 */
export function runTxn(tx: WriteTx, ops: readonly TxnOp[], removedAt?: number): TxnResponse {
  const results: TxnResult[] = [];
  const errors: TxnError[] = [];
  const runOne = (op: TxnOp, opIndex: number): void => {
    try {
      const found = runOp(tx, op, removedAt);
      // Push one result at a time. A `get-tree` can return so many that spreading them would
      // overflow the stack.
      if (errors.length === 0) for (const result of found) results.push(result);
    } catch (error) {
      if (!(error instanceof CommandRejectedError)) throw error;
      errors.push({ opIndex, what: error.message });
      results.length = 0;
    }
  };
  function* runAfterDeferred(start: number): Steps {
    for (const [offset, op] of ops.slice(start).entries()) {
      yield* tx.runDeferred();
      runOne(op, start + offset);
      yield 1;
    }
  }
  // KV operations defer only the cleanup of locks and timers, on which no result depends.
  // It can therefore run last, and a failed transaction can skip it.
  const isKvOnly = ops.every(({ kind }) => kind === "kv" || kind === "refused");
  for (const [opIndex, op] of ops.entries()) {
    // An operation must see the deferred effects of the earlier ones.
    if (tx.hasDeferred && !isKvOnly) {
      tx.defer(runAfterDeferred(opIndex));
      break;
    }
    runOne(op, opIndex);
  }
  if (isKvOnly && errors.length > 0) tx.discardDeferred();
  return { results, errors };
}

/** Returns true if the operation is read-only. */
export function isReadOnlyOp(op: TxnOp): boolean {
  switch (op.kind) {
    case "kv":
      return op.op.verb.startsWith("get") || op.op.verb.startsWith("check-");
    case "node":
    case "service":
    case "check":
      return op.verb === "get";
    case "refused":
      return true;
    default:
      return assertNever(op);
  }
}

function runOp(tx: WriteTx, op: TxnOp, removedAt: number | undefined): readonly TxnResult[] {
  switch (op.kind) {
    case "kv":
      return runKv(tx, op.op);
    case "node":
      return runCatalog(op.verb, op.index, createTxnNodeTarget(tx, op.node));
    case "service":
      return runCatalog(
        op.verb,
        op.index,
        createTxnServiceTarget(tx, op.service, removedAt, op.isExpired),
      );
    case "check":
      return runCatalog(op.verb, op.index, createTxnCheckTarget(tx, op.check, removedAt));
    case "refused":
      throw new CommandRejectedError(op.what);
    default:
      return assertNever(op);
  }
}

function runKv(tx: WriteTx, op: KvWriteOp | KvReadOp): readonly TxnResult[] {
  switch (op.verb) {
    case "get":
      return [
        {
          kind: "kv",
          entry: requireEntry(tx, op.key, (key) => `key ${key} doesn't exist`),
          withValue: true,
        },
      ];
    case "get-or-empty": {
      const entry = tx.tables.kv.rows.get(op.key) ?? createEmptyEntry(op.key);
      return [{ kind: "kv", entry, withValue: true }];
    }
    case "get-tree":
      return tx.tables.kv.rows
        .valuesUnder(op.prefix)
        .map((entry) => ({ kind: "kv", entry, withValue: true }));
    case "check-index":
      return withoutValue(checkIndex(tx, op.key, op.index));
    case "check-session":
      return withoutValue(checkSession(tx, op.key, op.session));
    case "check-not-exists":
      if (tx.tables.kv.rows.get(op.key) !== undefined)
        throw new CommandRejectedError(`key ${quoteGoBytes(op.key)} exists`);
      return [];
    case "delete":
    case "delete-cas":
    case "delete-tree":
      if (!applyKvWrite(tx, op)) throw new CommandRejectedError(describeFailedCondition(op));
      return [];
    case "set":
    case "cas":
    case "lock":
    case "unlock":
      if (!applyKvWrite(tx, op)) throw new CommandRejectedError(describeFailedCondition(op));
      return withoutValue(requireEntry(tx, op.key, () => "no such key"));
    default:
      return assertNever(op);
  }
}

function checkIndex(tx: WriteTx, key: ByteString, index: number): KvEntry {
  const entry = requireEntry(
    tx,
    key,
    (quoted) => `failed to check index, key ${quoted} doesn't exist`,
  );
  if (entry.modifyIndex !== index) {
    throw new CommandRejectedError(
      `failed index check for key ${quoteGoBytes(key)}, current modify index ${entry.modifyIndex} != ${index}`,
    );
  }
  return entry;
}

function checkSession(tx: WriteTx, key: ByteString, session: string): KvEntry {
  const entry = requireEntry(
    tx,
    key,
    (quoted) => `failed to check session, key ${quoted} doesn't exist`,
  );
  if (entry.session !== session) {
    throw new CommandRejectedError(
      `failed session check for key ${quoteGoBytes(key)}, current session ${quoteGoString(entry.session)} != ${quoteGoString(session)}`,
    );
  }
  return entry;
}

/** Returns the error message for a write whose condition failed. */
function describeFailedCondition(write: KvWriteOp): string {
  switch (write.verb) {
    case "cas":
      return `failed to set key ${quoteGoBytes(write.key)}, index is stale`;
    case "lock":
      return `failed to lock key ${quoteGoBytes(write.key)}, lock is already held`;
    case "unlock":
      return `failed to unlock key ${quoteGoBytes(write.key)}, lock isn't held, or is held by another session`;
    case "delete-cas":
      return `failed to delete key ${quoteGoBytes(write.key)}, index is stale`;
    case "set":
    case "delete":
    case "delete-tree":
      throw new BugError("an unconditional write cannot fail its condition");
    default:
      return assertNever(write);
  }
}

function requireEntry(tx: WriteTx, key: ByteString, missing: (quoted: string) => string): KvEntry {
  const entry = tx.tables.kv.rows.get(key);
  if (entry === undefined) throw new CommandRejectedError(missing(quoteGoBytes(key)));
  return entry;
}

function createEmptyEntry(key: ByteString): KvEntry {
  const value = utf8ToByteString("");
  return { key, value, flags: 0n, lockIndex: 0, session: "", createIndex: 0, modifyIndex: 0 };
}

function withoutValue(entry: KvEntry): readonly TxnResult[] {
  return [{ kind: "kv", entry, withValue: false }];
}

/**
 * Runs a node, service or check operation. A `cas` with index 0 succeeds only if the target does
 * not exist.
 */
function runCatalog(verb: CatalogVerb, index: number, target: TxnTarget): readonly TxnResult[] {
  switch (verb) {
    case "get": {
      const found = target.find();
      if (found === undefined) throw new CommandRejectedError(`${target.what} doesn't exist`);
      return [found.result];
    }
    case "cas":
      if ((target.stored()?.modifyIndex ?? 0) !== index)
        throw new CommandRejectedError(`failed to set ${target.what}, index is stale`);
      return target.hidesErrors ? writeIgnoringRejection(target) : write(target);
    case "set":
      return write(target);
    case "delete-cas":
      if (target.stored()?.modifyIndex !== index)
        throw new CommandRejectedError(`failed to delete ${target.what}, index is stale`);
      target.remove();
      return [];
    case "delete":
      target.remove();
      return [];
    default:
      return assertNever(verb);
  }
}

/**
 * Writes the target and ignores any rejection by the store. Consul 1.8.7 does the same for a `cas`
 * operation that has passed its index check.
 */
function writeIgnoringRejection(target: TxnTarget): readonly TxnResult[] {
  try {
    return write(target);
  } catch (error) {
    if (!(error instanceof CommandRejectedError)) throw error;
    const found = target.find();
    return found === undefined ? [] : [found.result];
  }
}

function write(target: TxnTarget): readonly TxnResult[] {
  target.put();
  const found = target.find();
  return found === undefined ? [] : [found.result];
}
