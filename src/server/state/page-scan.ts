import { type CowTree, getPrefixRangeEnd } from "../../lib/util/collections/cow-tree.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import { MAX_WHOLE_READ_BYTES, MIN_ROW_BYTES, READ_PAGE_BYTES } from "./limits.ts";

/**
 * Limits the work of one call to a list reader. The reader starts at `from`, charges each row that
 * it visits, and stops when the budget is spent. Without a scan, a reader returns its whole list.
 */
export class PageScan {
  /** The key at which to start, or an empty string for the first page. */
  readonly from: string;
  /** True if the caller wants the whole list or nothing. */
  readonly isProbe: boolean;
  /** The key at which the next page starts, or `undefined` if the list is complete. */
  next: string | undefined;
  remainingBytes: number;
  /** False if every row is charged the minimum, whatever its size. */
  measuresRows = true;

  private constructor(from: string, isProbe: boolean, bytes: number) {
    this.from = from;
    this.isProbe = isProbe;
    this.remainingBytes = bytes;
  }

  /** Creates a scan that reads a small list whole. For a large list, it only sets `next`. */
  static probe(bytes = MAX_WHOLE_READ_BYTES): PageScan {
    return new PageScan("", true, bytes);
  }

  /**
   * Creates a probe for a caller that does not encode the rows, so that only their number counts.
   */
  static probeRows(maxRows: number): PageScan {
    const scan = PageScan.probe(maxRows * MIN_ROW_BYTES);
    scan.measuresRows = false;
    return scan;
  }

  static page(from: string, bytes = READ_PAGE_BYTES): PageScan {
    return new PageScan(from, false, bytes);
  }

  /** Like `page`, for a caller that does not encode the rows, so that only their number counts. */
  static pageOfRows(from: string, maxRows: number): PageScan {
    const scan = PageScan.page(from, maxRows * MIN_ROW_BYTES);
    scan.measuresRows = false;
    return scan;
  }

  /** Returns the later of `start` and the start of this page. */
  resume(start: string): string {
    return this.from > start ? this.from : start;
  }

  /** Charges for the row at `key`. Returns false if the row belongs to the next page. */
  admit(key: string, bytes: number): boolean {
    if (this.remainingBytes <= 0) {
      this.next = key;
      return false;
    }
    this.remainingBytes -= bytes;
    return true;
  }

  /** Returns the rows that were collected, or none if a probe found the list to be large. */
  finish<Row>(rows: Row[]): Row[] {
    return this.isProbe && this.next !== undefined ? [] : rows;
  }
}

export interface RowSelection<Row, Result> {
  /** Returns the result for a row, or `undefined` to skip the row. */
  readonly select: (row: Row) => Result | undefined;
  /** The least that a row is charged, even if it is skipped. */
  readonly minBytes?: number;
  readonly measure?: (result: Result) => number;
  /** If set, the rows with a smaller key are not visited. */
  readonly start?: string;
}

/** Returns the rows under a prefix, or as many as the scan allows. */
export function collectRows<Row>(
  tree: CowTree<Row>,
  prefix: string,
  scan: PageScan | undefined,
): Row[] {
  return scan === undefined
    ? tree.valuesUnder(prefix)
    : selectRows(tree, prefix, scan, { select: (row) => row });
}

/** Like `collectRows`, but filters and transforms the rows. */
export function selectRows<Row, Result>(
  tree: CowTree<Row>,
  prefix: string,
  scan: PageScan | undefined,
  selection: RowSelection<Row, Result>,
): Result[] {
  const { select, minBytes = MIN_ROW_BYTES, measure = estimateSizeBySampling } = selection;
  const start =
    selection.start !== undefined && selection.start > prefix ? selection.start : prefix;
  const results: Result[] = [];
  if (scan?.isProbe === true) {
    // Counting rows is far cheaper than selecting and measuring them.
    const maxRows = Math.ceil(scan.remainingBytes / minBytes);
    if (tree.valuesInRange(start, getPrefixRangeEnd(prefix), maxRows + 1).length > maxRows) {
      scan.next = prefix;
      return results;
    }
  }
  tree.scan(scan?.resume(start) ?? start, (key, row) => {
    if (!key.startsWith(prefix)) return false;
    const result = select(row);
    if (scan !== undefined) {
      const bytes = result === undefined || !scan.measuresRows ? 0 : measure(result);
      if (!scan.admit(key, Math.max(minBytes, bytes))) return false;
    }
    if (result !== undefined) results.push(result);
    return true;
  });
  return scan?.finish(results) ?? results;
}
