import type { ByteString } from "../../lib/util/byte-string.ts";
import { mapPages } from "../../lib/util/page-stream.ts";
import type { KeyRange, ReadResponse } from "../../model/index.ts";
import { parseLimitParam } from "./reads.ts";
import type { HttpApiRequest } from "./request.ts";
import { type ListFormat, respondWithList } from "./responses/list-response.ts";
import {
  buildQueryMetaHeaders,
  emptyResponse,
  type RouteResponse,
} from "./responses/route-response.ts";
import type { RouteContext } from "./route.ts";

/**
 * Returns the key range to request, with one extra row to detect whether another page follows.
 * Returns `undefined` if the request is not paginated.
 */
export function parseKeyRange(call: HttpApiRequest): KeyRange | undefined {
  const limit = parseLimitParam(call);
  const after = call.query.bytes("after");
  return limit === 0 && after === ""
    ? undefined
    : { after, limit: limit === 0 ? 0 : Math.min(limit + 1, Number.MAX_SAFE_INTEGER) };
}

export interface KeyListFormat<Row> extends ListFormat<Row> {
  readonly getKey: (row: Row) => ByteString;
}

/** Responds with the requested range of a key listing, or with 404 if the range is empty. */
export function respondWithKeys<Row>(
  context: RouteContext,
  read: ReadResponse<readonly Row[]>,
  range: KeyRange | undefined,
  format: KeyListFormat<Row>,
): RouteResponse {
  const { value, more, meta } = range === undefined ? read : cutRange(read, range, format.getKey);
  const headers = buildQueryMetaHeaders(meta);
  if (value.length === 0) return emptyResponse(404, headers);
  if (meta.penultimateKey !== undefined)
    headers.push("X-Kvorum-Next", percentEncode(meta.penultimateKey));
  return respondWithList(context, { value, more }, format, headers);
}

/**
 * Removes the extra row that `parseKeyRange` asked for, and sets `penultimateKey` if it existed.
 */
function cutRange<Row>(
  { value, more, meta }: ReadResponse<readonly Row[]>,
  range: KeyRange,
  getKey: (row: Row) => ByteString,
): ReadResponse<readonly Row[]> {
  if (more !== undefined) {
    const lastKey = meta.penultimateKey;
    // Other pages keep their identity, and with it their encodings.
    const cut = (rows: readonly Row[]): readonly Row[] => {
      const last = rows.at(-1);
      if (lastKey === undefined || last === undefined || getKey(last) <= lastKey) return rows;
      return rows.filter((row) => getKey(row) <= lastKey);
    };
    return { value: cut(value), more: mapPages(more, cut), meta };
  }
  const rows = range.limit === 0 ? value : value.slice(0, range.limit - 1);
  const last = rows.at(-1);
  const isComplete = last === undefined || rows.length === value.length;
  return { value: rows, meta: isComplete ? meta : { ...meta, penultimateKey: getKey(last) } };
}

/** Percent-encodes a key so that it is safe in both a header and a URL. */
function percentEncode(key: string): string {
  return key.replace(
    /[^\w./~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}
