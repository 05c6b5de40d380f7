// Carries out an undo for callers without the client library, such as the web UI. It uses the
// library's planner, one page at a time, so that the agent never holds all values.
import {
  type ByteString,
  byteStringToUtf8,
  bytesToByteString,
} from "../../lib/util/byte-string.ts";
import { prependPages } from "../../lib/util/page-stream.ts";
import type { HistoryRows, KvEntry, KvWriteOp, RevertedKey, UndoRow } from "../../model/index.ts";
import {
  blocksUndo,
  commitAtomically,
  commitChanges,
  createChangeId,
  getKeyBytes,
  isAtomicPlan,
  isSkipped,
  nameUndoOperation,
  PlanProgress,
  planReversal,
  type RestoreChange,
  type StoredEntry,
  TRANSACTION_LIMITS,
} from "../client/index.ts";

/** Writes one transaction, and returns the keys that were locked or had changed. */
type RestoreBatch = (batch: {
  readonly changeId: string;
  readonly operation: string;
  readonly hasMore: boolean;
  readonly atomic: boolean;
  readonly writes: readonly KvWriteOp[];
}) => Promise<readonly ByteString[]>;

type UndoResponse = {
  readonly Restored: number;
  readonly Conflicts: readonly string[];
  readonly Purged: readonly string[];
};

/**
 * Reverts the keys of an undo, and returns the body of the response. Unless `allowsPartial`, an undo
 * that fits in one transaction is atomic.
 */
export async function runUndo(
  { value, more }: HistoryRows<UndoRow>,
  allowsPartial: boolean,
  restore: RestoreBatch,
): Promise<UndoResponse> {
  const changeId = createChangeId();
  const result = { Restored: 0, Conflicts: [] as string[], Purged: [] as string[] };
  const operation = nameUndoOperation(value.find((row) => "id" in row)?.id ?? "");
  let atomic = !allowsPartial;
  const commit = async (
    changes: readonly RestoreChange[],
    hasLaterPage: boolean,
  ): Promise<void> => {
    const progress = new PlanProgress(changes);
    const write = (batch: readonly RestoreChange[]) =>
      progress.write(batch, async (hasLaterBatch) => {
        const hasMore = hasLaterBatch || hasLaterPage;
        const writes = batch.map(toWrite);
        const skipped = await restore({ changeId, operation, hasMore, atomic, writes });
        return skipped.map(byteStringToUtf8);
      });
    const { restored, conflicts } = atomic
      ? await commitAtomically(changes, blocksUndo, write)
      : await commitChanges(changes, TRANSACTION_LIMITS, write);
    result.Restored += restored;
    result.Conflicts.push(...conflicts);
  };
  // Each page is held back until it is known whether a later page has anything to write.
  // All pages are held while they fit in one transaction.
  let held: readonly RestoreChange[] = [];
  using pages = prependPages([value], more);
  for (let page = await pages.next(); page !== undefined; page = await pages.next()) {
    for (const row of page) if ("recurse" in row) result.Purged.push(byteStringToUtf8(row.key));
    const changes = page.filter((row) => "isSuperseded" in row).flatMap(planKey);
    if (atomic) {
      held = held.concat(changes);
      atomic = isAtomicPlan({ changes: held });
    } else if (changes.every(isSkipped)) {
      result.Conflicts.push(...changes.map(({ key }) => key));
    } else {
      await commit(held, true);
      held = changes;
    }
  }
  await commit(held, false);
  return result;
}

function planKey({ before, current, isSuperseded }: RevertedKey): readonly RestoreChange[] {
  return planReversal(
    before && toStoredEntry(before),
    current && toStoredEntry(current),
    isSuperseded,
  );
}

function toStoredEntry(entry: KvEntry): StoredEntry {
  return {
    ...entry,
    key: byteStringToUtf8(entry.key),
    keyBytes: Buffer.from(entry.key, "latin1"),
    value: Buffer.from(entry.value, "latin1"),
    flags: BigInt(entry.flags),
  };
}

function toWrite({ action, entry, current }: RestoreChange): KvWriteOp {
  const key = bytesToByteString(getKeyBytes(entry));
  const index = current?.modifyIndex ?? 0;
  if (action === "delete") return { verb: "delete-cas", key, index };
  const { value, flags, expiresAfterMs } = entry;
  return { verb: "cas", key, index, value, flags, ...(expiresAfterMs && { expiresAfterMs }) };
}
