import { getConfigEntryId } from "../../model/index.ts";
import { type CommandBodies, INTERNAL_CONFIG_KIND, type StateStore } from "../state/index.ts";

/**
 * The sizes that the leader replicates, so that an election or a restart does not grant more room.
 * They are internal config entries.
 *
 * - `quota-reserve`: where the reserve starts
 * - `quota-inherited`: the size of a store that was written before quotas existed
 */
export type QuotaRecordName = "quota-reserve" | "quota-inherited";

/** Returns a recorded size in bytes, if any. */
export function readQuotaRecord(state: StateStore, name: QuotaRecordName): number | undefined {
  const id = getConfigEntryId(INTERNAL_CONFIG_KIND, name);
  const fields = state.tables.objects.rows.configEntries.get(id)?.fields ?? "";
  const digits = /^\{"StartBytes":(\d+)\}$/.exec(fields)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Builds the command body that records a size. `at` is the wall-clock time. */
export function buildQuotaRecord(
  name: QuotaRecordName,
  bytes: number,
  at: number,
): CommandBodies["config.write"] {
  const id = getConfigEntryId(INTERNAL_CONFIG_KIND, name);
  const fields = JSON.stringify({ StartBytes: bytes });
  const put = { id, kind: INTERNAL_CONFIG_KIND, name, fields };
  return { changes: [{ table: "configEntries", seen: undefined, put }], whole: true, at };
}
