// The adapter for callers that have an index without its epoch: Consul's blocking queries.
// A restore or recovery skips indexes, and records the range that it
// discarded, so that an index alone usually tells which history it is from.
import { KvorumError, UNKNOWN_INDEX_DETAIL } from "../../lib/util/errors.ts";
import {
  getRestoreIndex,
  type IndexedResult,
  isIndexDiscarded,
  type StateStore,
} from "../state/index.ts";

type Tables = Pick<StateStore, "tables">;

/**
 * Returns `ReadMeta.dataIndex`. Restored rows keep their old indexes, so it is raised to the start
 * of the epoch, which no server of the previous epoch reaches.
 */
export function getDataIndex(
  { maxRestoreIndex }: StateStore,
  { index, shown = index, dataIndex }: IndexedResult<unknown>,
): number | undefined {
  return maxRestoreIndex > (dataIndex ?? shown) ? maxRestoreIndex : dataIndex;
}

/** Reports whether a result differs from the one for which a client got `clientIndex`. */
export function hasChangedSince(
  state: Tables,
  clientIndex: number,
  found: IndexedResult<unknown>,
): boolean {
  if (found.index > clientIndex) return true;
  // A client that sends index 1 has not seen any data yet.
  if (clientIndex === 1 && (found.shown ?? found.index) > 1) return true;
  return isIndexDiscarded(state.tables, clientIndex, found);
}

/** Reports whether an index is from before the last restore or recovery. */
export function precedesEpoch(state: Tables, index: number): boolean {
  return index < getRestoreIndex(state.tables);
}

/** Returns the error with which a leader makes a caller drop an index from a previous cluster. */
export function createUnknownIndexError(index: number): KvorumError {
  const message = `Index ${index} is ahead of the leader: the cluster was rebuilt or recovered`;
  return new KvorumError("conflict", message, { detail: UNKNOWN_INDEX_DETAIL });
}

export function isUnknownIndexError(error: unknown): boolean {
  return error instanceof KvorumError && error.detail === UNKNOWN_INDEX_DETAIL;
}
