import {
  encodeJsonList,
  type JsonListFormat,
  runPageStep,
  streamPages,
} from "../../../lib/platform/index.ts";
import { isRecurring, markRecurring } from "../../../lib/util/memoize.ts";
import { isRecord } from "../../../lib/util/objects.ts";
import {
  mapPages,
  type PageStream,
  prependPages,
  splitRows,
} from "../../../lib/util/page-stream.ts";
import { MAX_WHOLE_LIST_ROWS, ROWS_PER_LIST_PAGE } from "../limits.ts";
import type { RouteContext } from "../route.ts";
import { jsonResponse, type RouteResponse } from "./route-response.ts";

/**
 * The rows of a list: all of them in `value`, or the first page in `value` and the rest in `more`.
 */
export interface ListRows<Row> {
  readonly value: readonly Row[];
  readonly more?: PageStream<readonly Row[]> | undefined;
}

export interface ListFormat<Row> extends JsonListFormat<Row> {
  /** Encodes a small list in one piece, usually through a cache. It must match `writeRow`. */
  readonly writeWhole?: (rows: readonly Row[]) => string | Uint8Array;
  /** The length above which a list is streamed even though it is already in memory. */
  readonly maxWholeRows?: number;
}

/**
 * Responds with a JSON list. A small list is encoded at once. A large one is streamed, also if it
 * came in one piece.
 */
export function respondWithList<Row>(
  { platform: { clock } }: RouteContext,
  { value, more }: ListRows<Row>,
  format: ListFormat<Row>,
  headers: readonly string[],
): RouteResponse {
  if (more === undefined && value.length <= (format.maxWholeRows ?? MAX_WHOLE_LIST_ROWS))
    return jsonResponse(format.writeWhole?.(value) ?? writeRows(value, format), headers);
  const pages =
    more === undefined
      ? streamPages(clock, splitRows(value, ROWS_PER_LIST_PAGE))
      : prependPages([value], more);
  return jsonResponse(encodeJsonList(clock, pages, format), headers);
}

function writeRows<Row>(
  rows: readonly Row[],
  { writeRow, open = "[", close = "]" }: ListFormat<Row>,
): string {
  const texts = rows.map((row) => writeRow(row)).filter((text) => text !== "");
  return open + texts.join(",") + close;
}

/** Calls `visit` for each page of a list, within the time slice that all streams share. */
export async function forEachPage<Row>(
  { platform: { clock } }: RouteContext,
  { value, more }: ListRows<Row>,
  visit: (rows: readonly Row[]) => void,
): Promise<void> {
  using pages = prependPages([...splitRows(value, MAX_WHOLE_LIST_ROWS)], more);
  for (let page = await pages.next(); page !== undefined; page = await pages.next()) {
    const rows = page;
    await runPageStep(clock, () => visit(rows));
  }
}

/**
 * Extracts the rows from each page of a result that is not itself a list. The rows of a page that
 * recurs keep their encodings if `getRows` returns the same array again.
 */
export function selectListRows<Page, Row>(
  { value, more }: { readonly value: Page; readonly more?: PageStream<Page> | undefined },
  getRows: (page: Page) => readonly Row[],
): ListRows<Row> {
  const select = (page: Page): readonly Row[] =>
    isRecord(page) && isRecurring(page) ? markRecurring(getRows(page)) : getRows(page);
  return { value: select(value), more: more && mapPages(more, select) };
}
