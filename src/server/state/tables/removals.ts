import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import type { Removal } from "../../../model/index.ts";
import { REMOVALS_KEPT, REMOVALS_SPARED } from "../limits.ts";
import type { WriteTx } from "../tx.ts";
import { removalKey } from "./definitions.ts";
import type { Tables } from "./tables.ts";

/** While there is one, the catalog has no such service or check: whoever writes it again takes the removal away (`forgetRemoval`). */
export function findRemoval(tables: Tables, what: Pick<Removal, "node" | "serviceId" | "checkId">): Removal | undefined {
  return tables.removals.rows.size === 0 ? undefined : tables.removals.rows.get(removalKey(what));
}

/** Keeps in mind that this was removed. Of too many the oldest go, a quarter at a time, so that looking for them is rare. */
export function bury(tx: WriteTx, removal: Omit<Removal, "index">): void {
  const { removals } = tx.tables;
  removals.put({ ...STABLE_SHAPE, ...removal, index: tx.index });
  if (removals.rows.size <= REMOVALS_KEPT) return;
  const oldestFirst = [...removals.rows.entries()].sort(([aKey, a], [bKey, b]) => a.index - b.index || (aKey < bKey ? -1 : 1));
  for (const [key] of oldestFirst.slice(0, removals.rows.size - REMOVALS_SPARED)) removals.remove(key);
}

/** It is there again, by somebody's will. */
export function forgetRemoval(tx: WriteTx, what: Pick<Removal, "node" | "serviceId" | "checkId">): void {
  if (tx.tables.removals.rows.size > 0) tx.tables.removals.remove(removalKey(what));
}

/** Forgets removals that are older than this. */
export function applyReapRemovals(tx: WriteTx, { before }: { readonly before: number }): void {
  for (const [key, { at }] of [...tx.tables.removals.rows.entries()]) if (at < before) tx.tables.removals.remove(key);
}

/** When the oldest was removed, in milliseconds since 1970; `undefined`: there is none. Looks at all of them. */
export function oldestRemoval(tables: Tables): number | undefined {
  let oldest: number | undefined;
  for (const [, { at }] of tables.removals.rows.entries()) oldest = Math.min(oldest ?? at, at);
  return oldest;
}

/** Marks all of them as restored with a snapshot. */
export function markRestored(tables: Tables): void {
  for (const [, removal] of [...tables.removals.rows.entries()]) tables.removals.put({ ...removal, restored: true });
}
