import { estimateSize } from "./estimate-size.ts";

/** Estimated size of a page. Encoding that much takes about a millisecond. */
const PAGE_BYTES = 256 * 1024;

/** Yields consecutive pages of plain data, each of which is cheap to encode. */
export function* splitBySize<Row>(
  rows: Iterable<Row>,
  pageBytes = PAGE_BYTES,
  maxRows = Number.POSITIVE_INFINITY,
): Generator<readonly Row[]> {
  let page: Row[] = [];
  let bytes = 0;
  for (const row of rows) {
    page.push(row);
    bytes += estimateSize(row);
    if (bytes < pageBytes && page.length < maxRows) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
