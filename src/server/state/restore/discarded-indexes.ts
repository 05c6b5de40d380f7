// Records which indexes the last restore discarded. A watcher that is between two queries during the
// restore still has such an index, and would wait for data that is older than it.
import type { IndexedResult } from "../indexed.ts";
import type { StateTables } from "../tables/tables.ts";

/** Keys in the table of indexes. */
const BACKUP_KEY = "restored backup";
const RESTORE_KEY = "restore";

export function recordRestore({ indexes }: StateTables, backupIndex: number, index: number): void {
  indexes.rows.set(BACKUP_KEY, backupIndex);
  indexes.rows.set(RESTORE_KEY, index);
}

/** Returns the index of the last restore, or 0. */
export function getRestoreIndex({ indexes }: StateTables): number {
  return indexes.rows.get(RESTORE_KEY) ?? 0;
}

/** Reports whether a client got its index for this read from the state that a restore replaced. */
export function isIndexDiscarded(
  { indexes }: StateTables,
  clientIndex: number,
  { index, shown = index }: IndexedResult<unknown>,
): boolean {
  if (clientIndex === shown || clientIndex >= (indexes.rows.get(RESTORE_KEY) ?? 0)) return false;
  return clientIndex > Math.min(shown, indexes.rows.get(BACKUP_KEY) ?? 0);
}
