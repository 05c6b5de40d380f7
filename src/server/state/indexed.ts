/**
 * The value of a read, and the index that blocking queries compare and report as `X-Consul-Index`
 * (never 0).
 */
export interface IndexedResult<T> {
  readonly index: number;
  readonly value: T;
  /** See `ReadMeta.dataIndex`. */
  readonly dataIndex?: number;
  /**
   * The index to report to the client, for reads where Consul reports a table-wide index. It is
   * never lower than `index`, which covers only the data that was read. Blocking queries still wait
   * on `index`, so they wake only when that data changes.
   */
  readonly shown?: number;
  /** True if ACLs removed rows from the value. */
  readonly filteredByAcls?: boolean;
  /** Set if the value is only part of a large list: the position at which the list continues. */
  readonly next?: string;
  /** True if ACLs are known to remove no row from any page of the list. */
  readonly isFullyVisible?: boolean;
}

/**
 * Pairs a value with its index. Uses 1 instead of 0, as Consul does, because a query with index 0
 * would not block.
 */
export function createIndexedResult<T>(index: number, value: T): IndexedResult<T> {
  return { index: Math.max(1, index), value };
}

/**
 * Like `createIndexedResult`, but also sets the table-wide index that is reported to the client.
 */
export function createResultWithTableIndex<T>(
  index: number,
  shown: number,
  value: T,
): IndexedResult<T> {
  return { index: Math.max(1, index), value, shown: Math.max(1, index, shown) };
}
