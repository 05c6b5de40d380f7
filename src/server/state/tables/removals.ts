import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import type { RemovalTombstone } from "../../../model/index.ts";
import { MAX_REMOVALS, REMOVALS_AFTER_EVICTION } from "../limits.ts";
import type { WriteTx } from "../tx.ts";
import { removalKey } from "./definitions.ts";
import type { Tables } from "./tables.ts";

/**
 * Returns the removal record of a service or check. The record is deleted when the service or check
 * is registered again (see `clearRemoval`).
 */
export function findRemoval(
  tables: Tables,
  target: Pick<RemovalTombstone, "node" | "serviceId" | "checkId">,
): RemovalTombstone | undefined {
  return tables.removals.rows.size === 0 ? undefined : tables.removals.rows.get(removalKey(target));
}

/**
 * Records a removal. At the limit, evicts the oldest quarter in one pass, so that sorting is rare.
 */
export function recordRemoval(tx: WriteTx, removal: Omit<RemovalTombstone, "index">): void {
  const { removals } = tx.tables;
  removals.put({ ...STABLE_SHAPE, ...removal, index: tx.index });
  if (removals.rows.size <= MAX_REMOVALS) return;
  const oldestFirst = [...removals.rows.entries()].sort(
    ([aKey, a], [bKey, b]) => a.index - b.index || (aKey < bKey ? -1 : 1),
  );
  for (const [key] of oldestFirst.slice(0, removals.rows.size - REMOVALS_AFTER_EVICTION))
    removals.remove(key);
}

/** Deletes the removal record of a service or check that was explicitly registered again. */
export function clearRemoval(
  tx: WriteTx,
  target: Pick<RemovalTombstone, "node" | "serviceId" | "checkId">,
): void {
  if (tx.tables.removals.rows.size > 0) tx.tables.removals.remove(removalKey(target));
}

/** Deletes removal records older than `before`. */
export function applyReapRemovals(tx: WriteTx, { before }: { readonly before: number }): void {
  for (const [key, { at }] of [...tx.tables.removals.rows.entries()])
    if (at < before) tx.tables.removals.remove(key);
}

/**
 * Returns the Unix time in milliseconds of the oldest removal, or `undefined` if there is none.
 * Scans the whole table.
 */
export function oldestRemoval(tables: Tables): number | undefined {
  let oldest: number | undefined;
  for (const [, { at }] of tables.removals.rows.entries()) oldest = Math.min(oldest ?? at, at);
  return oldest;
}

/** Marks all removal records as restored from a snapshot. */
export function markRemovalsRestored(tables: Tables): void {
  for (const [, removal] of [...tables.removals.rows.entries()])
    tables.removals.put({ ...removal, restored: true });
}
