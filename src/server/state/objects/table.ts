import type { Shape } from "../../../lib/util/shape.ts";
import type { AclRows, Happening, SwarmRows } from "../../../model/index.ts";

/** Rows of all generic tables, each by its table's name. */
export type ObjectRows = SwarmRows & AclRows;
export type ObjectTableName = keyof ObjectRows;

/**
 * Everything that the state has to know of one table. Writing, watching, snapshots and restores follow from it: a new table is one of these and one line in
 * `tables.ts`.
 */
export interface ObjectTable<Row> {
  /** What tables and indexes rest on; who writes rows (the leader alone) has checked all else. */
  readonly shape: Shape<unknown>;
  /** Texts that no other row of the table may have: its name, a secret. The first one is how people call it. */
  readonly unique?: (row: Row) => readonly string[];
  /** By what else its rows are found: the name of a group, and which one. */
  readonly groups?: (row: Row) => readonly (readonly [group: string, of: string])[];
  /** Topics that a change moves besides that of the table; `after` is missing when the row is removed. */
  readonly topics?: (before: Row | undefined, after: Row | undefined) => readonly string[];
  /** What a journal is to say of a change, if anything. */
  readonly happened?: (before: Row | undefined, after: Row | undefined) => Happening | undefined;
}
