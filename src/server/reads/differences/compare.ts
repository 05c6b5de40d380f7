// Compares what a caller may see of a list with the copy that its agent holds.

import {
  getListVersion,
  MAX_VERSIONED_ROWS,
  ROW_HASH_LENGTH,
  splitRowHashes,
} from "../../../lib/platform/index.ts";
import type { LruCache } from "../../../lib/util/collections/lru-cache.ts";
import { compareLists, type ListEdit } from "../../../lib/util/list-edits.ts";
import { splitBySize } from "../../../lib/util/split-by-size.ts";
import type { HeldVersion, ListFormat } from "../../../model/index.ts";
import { MAX_DIFFERENCE_BYTES } from "./limits.ts";
import {
  applyTest,
  type ListRow,
  type ListState,
  type RowTest,
  type Selection,
} from "./list-state.ts";

/** The tests that select a caller's rows. Each is absent if it would pass all of them. */
export interface Viewer {
  readonly acls: RowTest | undefined;
  readonly filter: RowTest | undefined;
}

export interface View {
  readonly selection: Selection;
  /** Whether ACLs hide any row. It ignores the filter, which could otherwise probe hidden rows. */
  readonly hidesRows: boolean;
}

export function* selectView(
  state: ListState,
  earlier: readonly ListState[],
  { acls, filter }: Viewer,
): Generator<void, View> {
  const visible = acls === undefined ? state.all : yield* state.select(acls, earlier);
  const matching = filter === undefined ? state.all : yield* state.select(filter, earlier);
  return { selection: state.intersect(visible, matching), hidesRows: visible !== state.all };
}

export type Comparison =
  /** `pages` has the added rows, and at least one element. */
  | {
      readonly kind: "edits";
      readonly edits: readonly ListEdit[];
      readonly pages: readonly unknown[];
    }
  | { readonly kind: "unknown-version" }
  | { readonly kind: "too-different" };

export interface SharedComparison {
  readonly comparison: Comparison;
  readonly removed: readonly ListRow[];
}

export interface ComparisonContext {
  readonly states: readonly ListState[];
  /** By the versions of the two lists. */
  readonly shared: LruCache<string, SharedComparison>;
  readonly format: ListFormat;
  readonly viewer: Viewer;
}

/** Compares a selection with a held list. Callers with the same two lists share the result. */
export function* compareWithHeld(
  target: Selection,
  { version, rowHashes }: HeldVersion,
  context: ComparisonContext,
): Generator<void, Comparison> {
  const { format, viewer } = context;
  if (version === target.version) return { kind: "edits", edits: [], pages: [format.fromRows([])] };
  if (rowHashes !== undefined) return compareUpload(rowHashes, target, context);
  const found = findComparison(version, target, context);
  if (found === undefined) return { kind: "unknown-version" };
  // A version is a hash of the rows, so accepting one with hidden rows would let a caller confirm
  // a guess of their contents.
  const { comparison, removed } = found;
  const visible = viewer.acls === undefined ? removed : yield* applyTest(viewer.acls, removed);
  return visible.length === removed.length ? comparison : { kind: "unknown-version" };
}

/** A returning fleet uploads the same hashes, so this comparison is shared too. */
function compareUpload(
  rowHashes: string,
  target: Selection,
  { shared, format }: ComparisonContext,
): Comparison {
  if (rowHashes.length > MAX_VERSIONED_ROWS * ROW_HASH_LENGTH) return { kind: "too-different" };
  const key = `uploaded ${getListVersion(rowHashes)} ${target.version}`;
  const known = shared.get(key)?.comparison;
  const comparison = known ?? compareHashes(splitRowHashes(rowHashes), target, format);
  shared.set(key, { comparison, removed: [] });
  return comparison;
}

function findComparison(
  version: string,
  target: Selection,
  { states, shared, format }: ComparisonContext,
): SharedComparison | undefined {
  const key = `${version} ${target.version}`;
  const known = shared.get(key);
  if (known !== undefined) return known;
  const base = states.findLast((state) => state.findVersion(version))?.findVersion(version);
  if (base === undefined) return undefined;
  const hashes = base.rows.map(({ hash }) => hash);
  const comparison = compareHashes(hashes, target, format);
  const removed =
    comparison.kind === "edits"
      ? comparison.edits.flatMap(([at, count]) => base.rows.slice(at, at + count))
      : base.rows;
  const found = { comparison, removed };
  shared.set(key, found);
  return found;
}

function compareHashes(base: readonly string[], target: Selection, format: ListFormat): Comparison {
  const { edits, added } = compareLists(base, target.rows);
  const addedBytes = added.reduce((sum, { bytes }) => sum + bytes, 0);
  if (addedBytes > MAX_DIFFERENCE_BYTES) return { kind: "too-different" };
  const pages = added.length === 0 ? [[]] : [...splitBySize(added.map(({ row }) => row))];
  return { kind: "edits", edits, pages: pages.map(format.fromRows) };
}
