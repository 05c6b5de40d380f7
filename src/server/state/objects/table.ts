import type { Schema } from "../../../lib/util/schema.ts";
import type {
  AclRows,
  ConfigEntryRows,
  JournalPayload,
  NotificationRows,
  ServerLossRow,
} from "../../../model/index.ts";
import type { WorkloadRows } from "../../../model/workload/index.ts";

/** The row type of each object table. */
export type ObjectRows = WorkloadRows &
  AclRows &
  ConfigEntryRows &
  NotificationRows & { readonly serverLosses: ServerLossRow };
export type ObjectTableName = keyof ObjectRows;

/**
 * The definition of an object table, from which writes, watches and snapshots are derived. To add a
 * table, define one and list it in `tables.ts` and `restore/rules.ts`.
 */
export interface ObjectTable<Row> {
  /** The log version that introduced the table. Defaults to 1. */
  readonly since?: number;
  /** Validates only the fields that indexes depend on. The leader has validated the rest. */
  readonly schema: Schema<unknown>;
  /**
   * Returns the values that must be unique in the table, such as a name or secret. The first is the
   * row's display name.
   */
  readonly unique?: (row: Row) => readonly string[];
  /** Returns the row's secondary index entries as pairs of group name and value. */
  readonly groups?: (row: Row) => readonly (readonly [group: string, of: string])[];
  /**
   * Returns the watch topics to notify for a change, in addition to the table's topic. `after` is
   * undefined for a deletion.
   */
  readonly topics?: (before: Row | undefined, after: Row | undefined) => readonly string[];
  /** Returns the journal events for a change. */
  readonly toJournalEvents?: (
    before: Row | undefined,
    after: Row | undefined,
  ) => readonly JournalPayload[];
}
