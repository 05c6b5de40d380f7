// A snapshot of a list's rows, and the subsets that each caller's ACLs and filter select.

import {
  getListVersion,
  hashRow,
  MAX_VERSIONED_ROWS,
  type RowHash,
} from "../../../lib/platform/index.ts";
import { hasSameRows } from "../../../lib/util/page-pool.ts";
import type { ListFormat } from "../../../model/index.ts";
import {
  HASHED_BYTES_PER_STEP,
  HASHED_ROW_BYTES,
  MAP_ENTRY_BYTES,
  MAX_LIST_HISTORY_BYTES,
  REFERENCE_BYTES,
  ROWS_PER_LIST_STEP,
} from "./limits.ts";

/** A row, which successive states share for as long as it does not change. */
export interface ListRow extends RowHash {
  readonly row: unknown;
  /** The serial number of the state in which it appeared. */
  readonly since: number;
}

/** Some or all rows of a state, in order. */
export interface Selection {
  readonly version: string;
  readonly rows: readonly ListRow[];
}

/** Judges each row by itself. */
export interface RowTest {
  /** Equal for tests that pass the same rows at all times, or `undefined` if a test may change. */
  readonly key: unknown;
  /** Returns the rows that pass. */
  select(rows: readonly ListRow[]): readonly ListRow[];
}

/** The result of a read at one time, before ACLs and filters. */
export class ListState {
  readonly serial: number;
  readonly all: Selection;
  /** Estimated memory of the rows, and of those rows of the previous state that this one lacks. */
  readonly rowBytes: number;
  readonly replacedBytes: number;
  /** Estimated memory of the selections. */
  selectionBytes = 0;
  readonly #byVersion = new Map<string, Selection>();
  readonly #byTest = new Map<unknown, Selection>();
  /** The selections by the way in which they were derived. */
  readonly #derived = new Map<string, Selection>();
  readonly #rowsSince = new Map<number, readonly ListRow[]>();

  constructor(serial: number, rows: readonly ListRow[], previous: ListState | undefined) {
    this.serial = serial;
    this.all = this.#intern(rows);
    this.rowBytes = measureRows(rows);
    const keptBytes = this.rowBytes - measureRows(this.#listRowsSince(serial - 1));
    this.replacedBytes = (previous?.rowBytes ?? 0) - keptBytes;
  }

  findVersion(version: string): Selection | undefined {
    return this.#byVersion.get(version);
  }

  /**
   * Returns the rows that pass a test. It tests only the rows that are newer than the last of the
   * `earlier` states to which the test was applied. All callers with the same outcome share the
   * rest of the work.
   */
  *select(test: RowTest, earlier: readonly ListState[]): Generator<void, Selection> {
    const known = this.#byTest.get(test.key);
    if (known !== undefined) return known;
    const origin = earlier.findLast((one) => one.serial < this.serial && one.#byTest.has(test.key));
    const since = origin?.serial ?? Number.NEGATIVE_INFINITY;
    const before = origin === undefined ? undefined : origin.#byTest.get(test.key);
    const added = this.#listRowsSince(since);
    const passed = yield* applyTest(test, added);
    const isAll = before === origin?.all && passed.length === added.length;
    const selection = isAll
      ? this.all
      : this.#derive(`${since} ${before?.version} ${getVersion(passed)}`, () => {
          const members = new Set([...(before?.rows ?? []), ...passed]);
          return this.all.rows.filter((row) => members.has(row));
        });
    if (test.key === undefined) return selection;
    this.#byTest.set(test.key, selection);
    this.selectionBytes += MAP_ENTRY_BYTES + (typeof test.key === "string" ? test.key.length : 0);
    return selection;
  }

  /** Returns the rows that two selections of this state have in common. */
  intersect(a: Selection, b: Selection): Selection {
    if (a === this.all) return b;
    if (b === this.all) return a;
    return this.#derive(`${a.version} ${b.version}`, () => {
      const members = new Set(b.rows);
      return a.rows.filter((row) => members.has(row));
    });
  }

  #listRowsSince(serial: number): readonly ListRow[] {
    if (serial === Number.NEGATIVE_INFINITY) return this.all.rows;
    const known = this.#rowsSince.get(serial);
    if (known !== undefined) return known;
    const rows = this.all.rows.filter(({ since }) => since > serial);
    this.#rowsSince.set(serial, rows);
    this.selectionBytes += MAP_ENTRY_BYTES + REFERENCE_BYTES * rows.length;
    return rows;
  }

  #derive(derivation: string, listRows: () => readonly ListRow[]): Selection {
    const selection = this.#derived.get(derivation) ?? this.#intern(listRows());
    this.#derived.set(derivation, selection);
    return selection;
  }

  #intern(rows: readonly ListRow[]): Selection {
    const version = getVersion(rows);
    const known = this.#byVersion.get(version);
    if (known !== undefined) return known;
    const selection = { version, rows };
    this.#byVersion.set(version, selection);
    this.selectionBytes += 2 * MAP_ENTRY_BYTES + REFERENCE_BYTES * rows.length;
    return selection;
  }
}

/** Returns the rows that pass a test. It yields only if there are many. */
export function* applyTest(
  test: RowTest,
  rows: readonly ListRow[],
): Generator<void, readonly ListRow[]> {
  if (rows.length <= ROWS_PER_LIST_STEP) return rows.length === 0 ? rows : test.select(rows);
  const passed: ListRow[] = [];
  for (let at = 0; at < rows.length; at += ROWS_PER_LIST_STEP) {
    yield;
    passed.push(...test.select(rows.slice(at, at + ROWS_PER_LIST_STEP)));
  }
  return passed;
}

/** The rows of a state by their anchors, in order. */
export type AnchoredRows = ReadonlyMap<unknown, ListRow>;

/**
 * Collects the rows of a read's pages, and hashes those that `previous` lacks. Returns `undefined`
 * if the list is too large to have versions.
 */
export function* collectListRows(
  pages: Iterable<unknown>,
  format: ListFormat,
  { serial, previous }: { readonly serial: number; readonly previous: AnchoredRows },
): Generator<void, AnchoredRows | undefined> {
  const rows = new Map<unknown, ListRow>();
  let pageCount = 0;
  let totalBytes = 0;
  let hashedBytes = 0;
  for (const page of pages) {
    if (pageCount++ > 0) yield;
    for (const row of page === undefined ? [] : format.toRows(page)) {
      const anchor = format.getAnchor(row);
      let hashed = previous.get(anchor);
      if (hashed === undefined || !hasSameRows(hashed.row, row)) {
        const { hash, bytes } = hashRow(row);
        hashed = { row, hash, bytes, since: serial };
        hashedBytes += HASHED_ROW_BYTES + bytes;
      }
      rows.set(anchor, hashed);
      totalBytes += HASHED_ROW_BYTES + hashed.bytes;
      if (rows.size > MAX_VERSIONED_ROWS || totalBytes > MAX_LIST_HISTORY_BYTES / 2)
        return undefined;
      if (hashedBytes < HASHED_BYTES_PER_STEP) continue;
      hashedBytes = 0;
      yield;
    }
  }
  return rows;
}

function getVersion(rows: readonly ListRow[]): string {
  return getListVersion(rows.map(({ hash }) => hash).join(""));
}

function measureRows(rows: readonly ListRow[]): number {
  return rows.reduce((sum, { bytes }) => sum + HASHED_ROW_BYTES + bytes, 0);
}
