import { integerSchema, optional, record, stringSchema } from "../../../lib/util/schema.ts";
import { defineCommand } from "../command.ts";
import type { CommandOutcome } from "../outcome.ts";
import type { RestoreOptions } from "../restore/context.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { deleteKey } from "./kv.ts";
import { encodeSortable, type KeyTimer } from "./kv-timers.ts";
import type { StateTables } from "./tables.ts";

/*
 * Deadlines refer to the expiry clock: a replicated count of milliseconds that only `kv.expire`
 * advances, and never by more than the time that has passed. A write leaves its timer pending. The
 * first reading that the leader takes after that write starts the timer.
 */

const CLOCK_MS_ROW = "kv-expiry.clock";
const CLOCK_INDEX_ROW = "kv-expiry.index";

interface ExpireCommand {
  readonly clockMs: number;
  /** Equal for readings between which the leader's clock was not set. It affects no table. */
  readonly clockId?: string | undefined;
  /** The last command that the leader had applied when it read the clock. */
  readonly appliedIndex: number;
  /** Maximum number of timers to start, and of keys to delete. */
  readonly limit: number;
}

export const KV_EXPIRY_COMMANDS = {
  /** Advances the expiry clock and deletes due keys. Returns its index, or 0 for a stale time. */
  "kv.expire": defineCommand({
    number: 25,
    since: 7,
    body: record<ExpireCommand>({
      clockMs: integerSchema,
      clockId: optional(stringSchema),
      appliedIndex: integerSchema,
      limit: integerSchema,
    }),
    apply: (tx, body): CommandOutcome<number> => {
      if (readExpiryClock(tx.tables).index > body.appliedIndex) return { kind: "done", value: 0 };
      tx.tables.indexes.rows.set(CLOCK_MS_ROW, body.clockMs);
      tx.tables.indexes.rows.set(CLOCK_INDEX_ROW, tx.index);
      tx.emit({ kind: "expiry-clock", clockMs: body.clockMs, clockId: body.clockId });
      tx.defer(runTimers(tx, body));
      return { kind: "done", value: tx.index };
    },
  }),
};

/** Returns the last recorded reading, and the index of the command or restore that set it. */
export function readExpiryClock({ indexes }: StateTables): { clockMs: number; index: number } {
  const { rows } = indexes;
  return { clockMs: rows.get(CLOCK_MS_ROW) ?? 0, index: rows.get(CLOCK_INDEX_ROW) ?? 0 };
}

export function listDueTimers(tables: StateTables, clockMs: number, limit: number): KeyTimer[] {
  return tables.keyTimers.by.deadline.valuesInRange("", encodeSortable(clockMs), limit);
}

/** Keeps a reading from before a restore from advancing the backup's clock. */
export function* fenceExpiryClock({ restored, index }: RestoreOptions): Steps {
  if (restored.keyTimers.rows.size === 0) return;
  restored.indexes.rows.set(CLOCK_INDEX_ROW, index);
  yield 1;
}

function* runTimers(tx: WriteTx, { clockMs, appliedIndex, limit }: ExpireCommand): Steps {
  const { keyTimers, kv } = tx.tables;
  const pending = keyTimers.by.pending.valuesInRange("", encodeSortable(appliedIndex + 1), limit);
  for (const { key, index } of pending) {
    keyTimers.put({ key, index, deadlineMs: clockMs + (kv.rows.get(key)?.expiresAfterMs ?? 0) });
    yield 1;
  }
  for (const { key } of listDueTimers(tx.tables, clockMs, limit)) {
    deleteKey(tx, key, "expiry");
    yield 1;
  }
}
