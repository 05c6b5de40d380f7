import { KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { jsonAnswer, metaHeaders } from "../answer.ts";
import type { Call } from "../call.ts";
import { badRequest } from "../errors.ts";
import { LIST_ROWS, LIST_ROWS_MAX } from "../limits.ts";
import { type Listed, type ListRow, listOf } from "../lists/index.ts";
import { parseUint } from "../numbers.ts";
import { READ_PARAMETERS, readAnswer } from "../reads.ts";
import { asked, NO_BODY, pathPart, type Route } from "../route.ts";

/** What the web pages show of long lists: a page of rows, searched and sorted here, so that a browser never holds all of them. */
export const listRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/internal/ui/list/*of",
    about: "Search, sort and page services, nodes, keys, deployments or tasks, for the web pages",
    parameters: [
      pathPart("of", "services, nodes, keys, deployments or tasks"),
      asked("search", "text", "Words that each row must have, in any letter case"),
      asked("status", "text", "Only rows that are critical, warning, passing or none"),
      asked("under", "text", "Of keys: the folder. Of tasks: the name of their service"),
      asked("sort", "text", "status, the worst first, or name; status when left out"),
      asked("offset", "integer", "How many rows to pass over"),
      asked("limit", "integer", `How many rows to give; ${LIST_ROWS} when left out, ${LIST_ROWS_MAX} at most`),
      ...READ_PARAMETERS,
    ],
    body: NO_BODY,
    answers: { 200: "Total, Found, Counts by status, Rows", 400: "A parameter is at fault", 404: "No such list" },
    handle(call, context) {
      const list = listOf(call.name);
      if (list === undefined) throw new KvorumError("not-found", `No such list: "${call.name}"`);
      const page = pageOf(call);
      return readAnswer(async () => {
        const listed = await list(call, context);
        return jsonAnswer(writeJson(cut(listed, page)), metaHeaders(listed.meta));
      });
    },
  },
];

interface Page {
  readonly words: readonly string[];
  readonly status: string;
  readonly byName: boolean;
  readonly offset: number;
  readonly limit: number;
}

function pageOf({ query }: Call): Page {
  const sort = query.get("sort") || "status";
  if (sort !== "status" && sort !== "name") throw badRequest(`Invalid sort: "${sort}" is neither status nor name`);
  return {
    words: query.get("search").toLowerCase().split(/\s+/).filter(Boolean),
    status: query.get("status"),
    byName: sort === "name",
    offset: count(query.get("offset"), 0),
    limit: Math.min(LIST_ROWS_MAX, count(query.get("limit"), LIST_ROWS)),
  };
}

function count(text: string, fallback: number): number {
  if (text === "") return fallback;
  const number = parseUint(text);
  if (typeof number === "string") throw badRequest(`Invalid number: ${number}`);
  return Number(number);
}

const ORDER = ["critical", "warning", "passing", "none"] as const;

function cut({ rows, isSorted }: Listed, { words, status, byName, offset, limit }: Page): JsonValue {
  const matching = words.length === 0 ? rows : rows.filter(({ search }) => hasAll(search(), words));
  const counts = Object.fromEntries(ORDER.map((each) => [each, 0]));
  for (const row of matching) counts[row.status] = (counts[row.status] ?? 0) + 1;
  const found = status === "" ? matching : matching.filter((row) => row.status === status);
  const ordered = isSorted ? found : found.toSorted((a, b) => (byName ? 0 : ORDER.indexOf(a.status) - ORDER.indexOf(b.status)) || compare(a, b));
  return { Total: rows.length, Found: found.length, Counts: counts, Rows: ordered.slice(offset, offset + limit).map((row) => row.shown()) };
}

function hasAll(text: string, words: readonly string[]): boolean {
  const folded = text.toLowerCase();
  return words.every((word) => folded.includes(word));
}

function compare({ order: a }: ListRow, { order: b }: ListRow): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
