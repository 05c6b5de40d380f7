import { getConfigEntryId } from "../../model/index.ts";
import { type CommandBodies, INTERNAL_CONFIG_KIND, type StateStore } from "../state/index.ts";

/*
 * The start of the reserve is replicated, so that an election or a restart does not grant another
 * reserve. It is an internal config entry, which servers of earlier versions store like any other.
 */

const NAME = "quota-reserve";
const ID = getConfigEntryId(INTERNAL_CONFIG_KIND, NAME);

/** The log version that introduced config entries. */
export const RESERVE_RECORD_LOG_VERSION = 3;

/** Returns the recorded start of the reserve in bytes, if any. */
export function readReserveStart(state: StateStore): number | undefined {
  const fields = state.tables.objects.rows.configEntries.get(ID)?.fields ?? "";
  const digits = /^\{"StartBytes":(\d+)\}$/.exec(fields)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Builds the command body that records the start of the reserve. `at` is the wall-clock time. */
export function buildReserveRecord(startBytes: number, at: number): CommandBodies["config.write"] {
  const fields = JSON.stringify({ StartBytes: startBytes });
  const put = { id: ID, kind: INTERNAL_CONFIG_KIND, name: NAME, fields };
  return { changes: [{ table: "configEntries", seen: undefined, put }], whole: true, at };
}
