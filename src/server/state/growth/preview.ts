import type { CommandBodies, CommandResults } from "../commands.ts";
import { COMMAND_RESULT_FALSE, CommandRejectedError, toRejectedOutcome } from "../outcome.ts";
import { runSomeSteps } from "../steps.ts";
import { applyKvWrite } from "../tables/kv.ts";
import type { StateTables } from "../tables/tables.ts";
import type { WriteTx } from "../tx.ts";
import { runTxn } from "../txn.ts";

const CONDITIONAL_COMMANDS = ["kv.write", "txn", "txn.remove"] as const;

/** The commands whose conditions or deletions can make them add less than their estimate. */
export type ConditionalCommandType = (typeof CONDITIONAL_COMMANDS)[number];

/** What a command would do to the current state. */
export type WritePreview =
  /** `addedBytes` has the net growth of the store, and then that of each key prefix. */
  | { readonly kind: "applies"; readonly addedBytes: readonly number[] }
  | { readonly kind: "fails"; readonly result: CommandResults[ConditionalCommandType] };

export function isConditionalCommand(type: string): type is ConditionalCommandType {
  return CONDITIONAL_COMMANDS.some((conditional) => conditional === type);
}

/**
 * Runs a command, measures its net effect and rolls it back. A transaction whose catalog changes
 * take more than one time slice counts as too large.
 */
export function previewWrite(
  tx: WriteTx,
  body: CommandBodies[ConditionalCommandType],
  prefixes: readonly string[],
): WritePreview {
  const { tables } = tx;
  const savePoint = tables.save();
  const measure = (): readonly number[] => [
    measureRows(tables),
    ...prefixes.map((prefix) => tables.kv.rows.bytesUnder(prefix)),
  ];
  const before = measure();
  try {
    if ("ops" in body) {
      const result = runTxn(tx, body.ops);
      // KV operations defer only the cleanup of the lock index, which is not measured.
      const isKvOnly = body.ops.every(({ kind }) => kind === "kv");
      if (!isKvOnly && runSomeSteps(tx.runDeferred()).done !== true)
        return { kind: "applies", addedBytes: [Number.POSITIVE_INFINITY] };
      if (result.errors.length > 0) return { kind: "fails", result };
    } else if (!applyKvWrite(tx, body)) {
      return { kind: "fails", result: COMMAND_RESULT_FALSE };
    }
    return { kind: "applies", addedBytes: measure().map((bytes, at) => bytes - (before[at] ?? 0)) };
  } catch (error) {
    if (!(error instanceof CommandRejectedError)) throw error;
    return { kind: "fails", result: toRejectedOutcome(error) };
  } finally {
    tables.rollBack(savePoint);
  }
}

/** Returns the size of the rows that clients write, without indexes and tombstones. */
function measureRows({ kv, nodes, services, checks }: StateTables): number {
  return kv.rows.bytes + nodes.rows.bytes + services.rows.bytes + checks.rows.bytes;
}
