import type { ByteString } from "../../lib/util/byte-string.ts";
import type { KeyRange } from "../../model/index.ts";
import type { Call } from "./call.ts";
import { limitOf } from "./reads.ts";

/** What to ask a server for: one row more than the page has, which shows whether another page follows. `undefined`: the client wants the whole list. */
export function rangeOf(call: Call): KeyRange | undefined {
  const limit = limitOf(call);
  const after = call.query.bytes("after");
  return limit === 0 && after === "" ? undefined : { after, limit: limit === 0 ? 0 : Math.min(limit + 1, Number.MAX_SAFE_INTEGER) };
}

interface Page<Row> {
  readonly rows: readonly Row[];
  /** `X-Kvorum-Next`, unless this is the last page. */
  readonly headers: readonly string[];
}

/** The page in what a server has answered for a range. A server of an older version ignores the range and sends everything. */
export function pageOf<Row>(found: readonly Row[], range: KeyRange | undefined, keyOf: (row: Row) => ByteString): Page<Row> {
  if (range === undefined) return { rows: found, headers: [] };
  const rest = found.filter((row) => keyOf(row) > range.after);
  const rows = range.limit === 0 ? rest : rest.slice(0, range.limit - 1);
  const last = rows.at(-1);
  return { rows, headers: last === undefined || rows.length === rest.length ? [] : ["X-Kvorum-Next", escaped(keyOf(last))] };
}

/** As it can stand in a header and in a URL, whatever bytes it has. */
function escaped(key: ByteString): string {
  return key.replace(/[^\w./~-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`);
}
