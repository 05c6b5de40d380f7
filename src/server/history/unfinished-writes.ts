// Records each prefix's unfinished bulk write in the store, which outlasts the recent history. The
// repeat of that write then has its first index, so an undo does not mistake it for a whole change.
// The records are internal config entries.
import { ignoreOperationalError, isQuotaError } from "../../lib/util/errors.ts";
import { getConfigEntryId, type MethodRequest, SAFE_TO_REPEAT } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { type CommandBodies, INTERNAL_CONFIG_KIND, type StateStore } from "../state/index.ts";

const NAME_PREFIX = "unfinished-write/";
const ID_PREFIX = getConfigEntryId(INTERNAL_CONFIG_KIND, NAME_PREFIX);
const TARGET = { table: "configEntries", seen: undefined } as const;
/** Each transaction of a bulk write visits all records, so a new one displaces the oldest. */
const MAX_RECORDS = 64;

/** Returns the first index of a prefix's unfinished bulk write, if that ran `operation`. */
export function readUnfinishedWrite(
  state: StateStore,
  prefix: string,
  operation: string,
): number | undefined {
  const fields = state.tables.objects.rows.configEntries.get(ID_PREFIX + prefix)?.fields ?? "";
  const [, recorded, index] = /^\{"Operation":"(.*)","FirstIndex":(\d+)\}$/.exec(fields) ?? [];
  return recorded === operation ? Number(index) : undefined;
}

/** Updates the records after a transaction, which ends other unfinished writes of its keys. */
export async function recordProgress(
  context: ServerContext,
  { prefix, operation = "", hasMore, writes }: MethodRequest<"History.Restore">,
  firstIndex: number,
): Promise<void> {
  const { state } = context;
  const id = ID_PREFIX + prefix;
  const isUnfinished = hasMore === true && operation !== "";
  const others = state.tables.objects.rows.configEntries
    .valuesUnder(ID_PREFIX)
    .filter((row) => row.id !== id || !isUnfinished)
    .sort((a, b) => b.modifyIndex - a.modifyIndex);
  const ended = others.filter(({ name }, position) => {
    const folder = name.slice(NAME_PREFIX.length);
    const isWritten = writes.some((write) => "key" in write && write.key.startsWith(folder));
    return isWritten || position >= MAX_RECORDS - 1;
  });
  const deletes = ended.map((row) => ({ ...TARGET, delete: row.id }));
  const fields = JSON.stringify({ Operation: operation, FirstIndex: firstIndex });
  const put = { id, kind: INTERNAL_CONFIG_KIND, name: NAME_PREFIX + prefix, fields };
  const isNew = isUnfinished && readUnfinishedWrite(state, prefix, operation) !== firstIndex;
  const changes = isNew ? [...deletes, { ...TARGET, put }] : deletes;
  if (changes.length > 0) await writeRecords(context, changes);
}

/** Calls `commit`. If the quota refuses that, tries again with the room of the prefix's record. */
export async function commitWithRecordRoom<T>(
  context: ServerContext,
  prefix: string,
  commit: () => Promise<T>,
): Promise<T> {
  try {
    return await commit();
  } catch (error) {
    const row = context.state.tables.objects.rows.configEntries.get(ID_PREFIX + prefix);
    if (row === undefined || !isQuotaError(error)) throw error;
    const { id, kind, name, fields } = row;
    await writeRecords(context, [{ ...TARGET, delete: id }]);
    return commit().catch(async (second: unknown) => {
      await writeRecords(context, [{ ...TARGET, put: { id, kind, name, fields } }]);
      throw second;
    });
  }
}

/** Ignores failures, which must not change the outcome of the bulk write. */
async function writeRecords(
  context: ServerContext,
  changes: CommandBodies["config.write"]["changes"],
): Promise<void> {
  const body = { changes, whole: true, at: Math.floor(context.platform.clock.wall()) };
  await propose(context, "config.write", body, SAFE_TO_REPEAT).catch(ignoreOperationalError);
}
