/**
 * Fields shared by the rows of all object tables, such as the ACL and orchestrator tables. Times
 * are Unix milliseconds.
 */
export interface ObjectRow {
  readonly id: string;
  /** Index of the log entry that created the row. */
  readonly createIndex: number;
  /** Index of the last change, used for optimistic concurrency control. */
  readonly modifyIndex: number;
  readonly createdAt: number;
  readonly updatedAt: number;
}

/** A row without the fields that the store assigns. */
export type RowInput<Row> = Omit<Row, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt">;

/**
 * One change in a batch. The change applies only if the row's `modifyIndex` equals `seen`. Set
 * `seen` to 0 to require that the row does not exist, or to `undefined` to write unconditionally.
 */
export type TableChange<Rows> =
  | { readonly [T in keyof Rows]: PutChange<T, Rows[T]> }[keyof Rows]
  | DeleteChange<keyof Rows>;
export interface PutChange<Table, Row> {
  readonly table: Table;
  readonly seen: number | undefined;
  readonly put: RowInput<Row>;
}
export interface DeleteChange<Table> {
  readonly table: Table;
  readonly seen: number | undefined;
  readonly delete: string;
}

/**
 * The result of a batch: its log index and the conflicting changes. In an atomic batch, any
 * conflict prevents all changes.
 */
export interface BatchWriteResult {
  readonly index: number;
  readonly conflicts: readonly BatchWriteConflict[];
}
export interface BatchWriteConflict {
  /** Position of the change in the batch. */
  readonly at: number;
  /**
   * `stale`: the row has been modified. `missing`: the row does not exist. `exists`: the row
   * already exists. `name`: another row has the same name.
   */
  readonly why: "stale" | "missing" | "exists" | "name";
}
