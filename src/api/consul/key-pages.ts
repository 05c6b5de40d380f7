import type { ByteString } from "../../lib/util/byte-string.ts";
import type { KeyRange } from "../../model/index.ts";
import { parseLimitParam } from "./reads.ts";
import type { HttpApiRequest } from "./request.ts";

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

interface Page<Row> {
  readonly rows: readonly Row[];
  /** Response headers: `X-Kvorum-Next` if another page follows, otherwise empty. */
  readonly headers: readonly string[];
}

/** Extracts the page from a server's result. Older servers ignore the range and return all rows. */
export function extractKeyPage<Row>(
  found: readonly Row[],
  range: KeyRange | undefined,
  getKey: (row: Row) => ByteString,
): Page<Row> {
  if (range === undefined) return { rows: found, headers: [] };
  const rest = found.filter((row) => getKey(row) > range.after);
  const rows = range.limit === 0 ? rest : rest.slice(0, range.limit - 1);
  const last = rows.at(-1);
  return {
    rows,
    headers:
      last === undefined || rows.length === rest.length
        ? []
        : ["X-Kvorum-Next", percentEncode(getKey(last))],
  };
}

/** Percent-encodes a key so that it is safe in both a header and a URL. */
function percentEncode(key: ByteString): string {
  return key.replace(
    /[^\w./~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}
