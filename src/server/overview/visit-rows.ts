import { type IndexedResult, PageScan } from "../state/index.ts";

/** Visits each row of a list, and yields after each page. */
export function* visitRows<Row>(
  read: (scan: PageScan) => IndexedResult<readonly Row[]>,
  visit: (row: Row) => void,
): Generator<void> {
  for (let from: string | undefined = ""; from !== undefined; ) {
    const scan = PageScan.page(from);
    scan.measuresRows = false;
    for (const row of read(scan).value) visit(row);
    from = scan.next;
    yield;
  }
}
