// An agent's copy of a large list. It is immutable, and an update shares the unchanged pages, so
// their encodings are reused too.

import { getListVersion, hashRow } from "../../../lib/platform/index.ts";
import { estimateSize, estimateSizeBySampling } from "../../../lib/util/estimate-size.ts";
import type { ListEdit } from "../../../lib/util/list-edits.ts";
import { markRecurring, memoizeByObject } from "../../../lib/util/memoize.ts";
import { splitRows } from "../../../lib/util/page-stream.ts";
import {
  getPageFormat,
  LIST_FORMATS,
  type ListFormat,
  type ListMethodName,
} from "../../../model/index.ts";
import {
  HELD_PAGE_BYTES,
  MAX_HELD_PAGE_ROWS,
  MAX_UNSPLIT_LIST_BYTES,
  MAX_UNSPLIT_LIST_ROWS,
} from "../limits.ts";

/** A page has the type of the whole result. */
export type Page = object;

export const measurePage: (page: Page) => number = memoizeByObject(estimateSizeBySampling);

/** A row is measured when it is added, and again when it is removed. */
const measureObject = memoizeByObject<object, number>(estimateSize);

function measureRows(rows: readonly unknown[]): number {
  const measure = (row: unknown): number =>
    row instanceof Object ? measureObject(row) : estimateSize(row);
  return rows.reduce<number>((sum, row) => sum + measure(row), 0);
}

/** The joined hashes of the rows of each page that has needed them. */
const pageHashes = new WeakMap<Page, string>();

export class HeldList {
  /** There is always at least one. */
  readonly pages: readonly Page[];
  readonly rows: number;
  /** Estimated memory of the rows. */
  readonly bytes: number;
  /** Unknown for a listing, until `hashRows` has run. */
  version: string | undefined;
  readonly #method: ListMethodName;
  #whole: unknown;
  #isRecurring = false;

  private constructor(method: ListMethodName, pages: readonly Page[], bytes: number) {
    const { countRows } = getPageFormat(method);
    this.#method = method;
    this.pages = pages;
    this.rows = pages.reduce((sum, page) => sum + countRows(page), 0);
    this.bytes = bytes;
  }

  static fromListing(method: ListMethodName, pages: readonly Page[]): HeldList {
    const bytes = pages.reduce((sum, page) => sum + measurePage(page), 0);
    const list = new HeldList(method, pages, bytes);
    const isGathered =
      pages.length === 1 && (bytes > MAX_UNSPLIT_LIST_BYTES || list.rows > MAX_UNSPLIT_LIST_ROWS);
    return isGathered
      ? new HeldList(method, list.#cut(list.#format.toRows(pages[0])), bytes)
      : list;
  }

  /** The result in one piece. */
  get whole(): unknown {
    const { pages } = this;
    this.#whole ??= pages.length === 1 ? pages[0] : getPageFormat(this.#method).join(pages);
    return this.#whole;
  }

  /**
   * Returns the joined hashes of the rows, and sets `version`. It yields after each hashed page.
   */
  *hashRows(): Generator<void, string> {
    let joined = "";
    for (const page of this.pages) {
      let hashes = pageHashes.get(page);
      if (hashes === undefined) {
        if (joined !== "") yield;
        const rows = this.#format.toRows(page);
        hashes = rows.map((row) => hashRow(row).hash).join("");
        pageHashes.set(page, hashes);
      }
      joined += hashes;
    }
    this.version ??= getListVersion(joined);
    return joined;
  }

  /** Returns the list after the edits, which take their rows from `added`. */
  edit(edits: readonly ListEdit[], added: readonly unknown[], version: string): HeldList {
    // A listing that is read only once must not keep its encodings.
    if (!this.#isRecurring) this.pages.forEach(markRecurring);
    this.#isRecurring = true;
    if (edits.length === 0) return this;
    const { countRows } = getPageFormat(this.#method);
    const pages: Page[] = [];
    let bytes = this.bytes + measureRows(added);
    /** The rows of changed pages that are too few for a page of their own. */
    let pending: readonly unknown[] = [];
    let [start, next, taken, removedUntil] = [0, 0, 0, 0];
    for (const [number, page] of this.pages.entries()) {
      const isLast = number === this.pages.length - 1;
      const end = start + countRows(page);
      const findEdit = (): ListEdit | undefined => {
        const edit = edits[next];
        return edit !== undefined && (edit[0] < end || isLast) ? edit : undefined;
      };
      if (findEdit() === undefined && removedUntil <= start && pending.length === 0)
        pages.push(page);
      else {
        const rows = this.#format.toRows(page);
        const slice = (from: number, to: number): readonly unknown[] =>
          rows.slice(Math.max(0, from - start), Math.max(0, to - start));
        const parts = [pending];
        bytes -= measureRows(slice(start, removedUntil));
        for (let edit = findEdit(); edit !== undefined; edit = findEdit()) {
          const [at, removed, inserted] = edit;
          parts.push(slice(removedUntil, at), added.slice(taken, taken + inserted));
          removedUntil = at + removed;
          bytes -= measureRows(slice(at, removedUntil));
          taken += inserted;
          next++;
        }
        pending = ([] as unknown[]).concat(...parts, slice(removedUntil, end));
        if (isLast || pending.length >= this.#rowsPerPage / 4) {
          pages.push(...this.#cut(pending));
          pending = [];
        }
      }
      start = end;
    }
    if (pages.length === 0) pages.push(this.#format.fromRows([]) as Page);
    const edited = new HeldList(this.#method, pages, Math.max(0, bytes));
    edited.version = version;
    edited.#isRecurring = true;
    return edited;
  }

  get #format(): ListFormat {
    return LIST_FORMATS[this.#method];
  }

  get #rowsPerPage(): number {
    const rows = Math.floor((HELD_PAGE_BYTES * this.rows) / Math.max(1, this.bytes));
    return Math.min(Math.max(1, rows), MAX_HELD_PAGE_ROWS);
  }

  /** Cuts rows into pages of equal length, which may have up to twice the usual one. */
  #cut(rows: readonly unknown[]): Page[] {
    const count = Math.max(1, Math.floor(rows.length / this.#rowsPerPage));
    const parts = splitRows(rows, Math.ceil(rows.length / count));
    return [...parts].map((part) => markRecurring(this.#format.fromRows(part) as Page));
  }
}
