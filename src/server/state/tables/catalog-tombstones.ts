import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import type { DeregistrationTombstone } from "../../../model/index.ts";
import { CATALOG_TOMBSTONE_LOW_WATERMARK, MAX_CATALOG_TOMBSTONES } from "../limits.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { buildCatalogTombstoneKey } from "./definitions.ts";
import type { StateTables } from "./tables.ts";

/**
 * Returns the removal record of a service or check. The record is deleted when the service or check
 * is registered again (see `clearCatalogTombstone`).
 */
export function findCatalogTombstone(
  tables: StateTables,
  target: Pick<DeregistrationTombstone, "node" | "serviceId" | "checkId">,
): DeregistrationTombstone | undefined {
  return tables.removals.rows.size === 0
    ? undefined
    : tables.removals.rows.get(buildCatalogTombstoneKey(target));
}

/**
 * Records a removal. At the limit, evicts the oldest quarter in one pass, so that sorting is rare.
 */
export function recordCatalogTombstone(
  tx: WriteTx,
  removal: Omit<DeregistrationTombstone, "index">,
): void {
  const { removals } = tx.tables;
  removals.put({ ...V8_SPREAD_WORKAROUND, ...removal, index: tx.index });
  if (removals.rows.size <= MAX_CATALOG_TOMBSTONES) return;
  const oldestFirst = [...removals.rows.entries()].sort(
    ([aKey, a], [bKey, b]) => a.index - b.index || (aKey < bKey ? -1 : 1),
  );
  for (const [key] of oldestFirst.slice(0, removals.rows.size - CATALOG_TOMBSTONE_LOW_WATERMARK))
    removals.remove(key);
}

/** Deletes the removal record of a service or check that was explicitly registered again. */
export function clearCatalogTombstone(
  tx: WriteTx,
  target: Pick<DeregistrationTombstone, "node" | "serviceId" | "checkId">,
): void {
  if (tx.tables.removals.rows.size > 0) tx.tables.removals.remove(buildCatalogTombstoneKey(target));
}

/** Deletes tombstones older than `before`. */
export function* reapCatalogTombstones({ removals }: StateTables, before: number): Steps {
  for (const [key, { at }] of removals.rows.freeze().entries()) {
    if (at >= before) continue;
    removals.remove(key);
    yield 1;
  }
}

/**
 * Returns the Unix time in milliseconds of the oldest removal, or `undefined` if there is none.
 * Scans the whole table.
 */
export function getOldestTombstoneTime(tables: StateTables): number | undefined {
  let oldest: number | undefined;
  for (const [, { at }] of tables.removals.rows.entries()) oldest = Math.min(oldest ?? at, at);
  return oldest;
}

/** Marks all removal records as restored from a snapshot. */
export function* markTombstonesRestored({ removals }: StateTables): Steps {
  for (const removal of removals.rows.valuesUnder("")) {
    removals.put({ ...removal, restored: true });
    yield 1;
  }
}
