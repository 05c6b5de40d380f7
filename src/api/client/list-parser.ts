import { JsonSyntaxError, parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { asJsonObject, isJsonArray, type JsonValue } from "../../lib/util/json.ts";

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
/** Keeps a hash within V8's small integers, which are the fastest keys of a map. */
const HASH_MASK = 0x3fffffff;

/** An element of the outermost array, or a member of the outermost object. */
interface Row {
  /** `undefined` for an element. */
  readonly name: string | undefined;
  readonly value: JsonValue;
  readonly byteLength: number;
  readonly hash: number;
}

interface ParsedList {
  readonly body: Buffer;
  readonly rows: readonly Row[];
  /** The offset of each row in `body`. */
  readonly starts: readonly number[];
}

/**
 * Parses successive responses to one query. A row that has the same bytes as a row of the previous
 * response is not parsed again, and is the same object, so callers must not modify the results.
 *
 * It compares bytes, so it needs nothing from the agent, and a result never depends on earlier
 * ones.
 */
export class ListParser {
  #previous: ParsedList | undefined;

  /** Returns what `parseSingleJsonValue` would, and throws the same errors. */
  parse(body: Buffer): JsonValue {
    const previous = this.#previous?.body[0] === body[0] ? this.#previous : undefined;
    this.#previous = parseList(body, previous);
    if (this.#previous === undefined) return parseSingleJsonValue(body.toString("utf8"));
    const { rows } = this.#previous;
    if (body[0] === OPEN_ARRAY) return rows.map(({ value }) => value);
    const members = Object.create(null) as Record<string, JsonValue>;
    for (const { name = "", value } of rows) members[name] = value;
    return members;
  }
}

/** Returns `undefined` unless the body is a valid array or object that has rows. */
function parseList(body: Buffer, previous: ParsedList | undefined): ParsedList | undefined {
  if (body[0] !== OPEN_ARRAY && body[0] !== OPEN_OBJECT) return undefined;
  const close = body[0] === OPEN_ARRAY ? CLOSE_ARRAY : CLOSE_OBJECT;
  const known = new KnownRows(previous);
  const rows: Row[] = [];
  const starts: number[] = [];
  let end = 0;
  do {
    const start = end + 1;
    const row = known.matchNext(body, start) ?? readRow(body, start, known);
    if (row === undefined) return undefined;
    rows.push(row);
    starts.push(start);
    end = start + row.byteLength;
  } while (body[end] === COMMA);
  const isComplete = body[end] === close && /^[ \t\r\n]*$/.test(body.toString("latin1", end + 1));
  return isComplete ? { body, rows, starts } : undefined;
}

/** Finds the rows of the previous response in a new one. */
class KnownRows {
  readonly #list: ParsedList | undefined;
  /** The position that follows the last match. Most rows keep their order. */
  #next = 0;
  #positionsByHash: Map<number, number> | undefined;

  constructor(list: ParsedList | undefined) {
    this.#list = list;
  }

  /** Returns the row that followed the last match, if `body` has it at `start`. */
  matchNext(body: Buffer, start: number): Row | undefined {
    return this.#match(this.#next, body, start);
  }

  /** Returns a row with the given hash, if `body` has it at `start`. */
  matchByHash(hash: number, body: Buffer, start: number): Row | undefined {
    if (this.#list === undefined) return undefined;
    if (this.#positionsByHash === undefined) {
      this.#positionsByHash = new Map();
      for (const [at, row] of this.#list.rows.entries()) this.#positionsByHash.set(row.hash, at);
    }
    const position = this.#positionsByHash.get(hash);
    return position === undefined ? undefined : this.#match(position, body, start);
  }

  #match(position: number, body: Buffer, start: number): Row | undefined {
    const row = this.#list?.rows[position];
    const from = this.#list?.starts[position];
    if (row === undefined || from === undefined) return undefined;
    const end = start + row.byteLength;
    // The bytes of a number can be the beginning of a longer one.
    if (!isDelimiter(body[end])) return undefined;
    if (this.#list?.body.compare(body, start, end, from, from + row.byteLength) !== 0)
      return undefined;
    this.#next = position + 1;
    return row;
  }
}

/** Reads a row that is new or has moved. Returns `undefined` if it is invalid. */
function readRow(body: Buffer, start: number, known: KnownRows): Row | undefined {
  const { end, hash } = scanRow(body, start);
  const moved = known.matchByHash(hash, body, start);
  if (moved !== undefined) return moved;
  const text = body.toString("utf8", start, end);
  try {
    const parsed = parseSingleJsonValue(body[0] === OPEN_ARRAY ? `[${text}]` : `{${text}}`);
    const [name, value] = isJsonArray(parsed)
      ? [undefined, parsed[0]]
      : (Object.entries(asJsonObject(parsed))[0] ?? []);
    return value === undefined ? undefined : { name, value, byteLength: end - start, hash };
  } catch (error) {
    if (error instanceof JsonSyntaxError) return undefined;
    throw error;
  }
}

/** Returns the offset of the delimiter that ends a row, and an FNV-1a hash of the row. */
function scanRow(body: Buffer, start: number): { readonly end: number; readonly hash: number } {
  let hash = 0x811c9dc5 | 0;
  let depth = 0;
  let isInString = false;
  let end = start;
  for (; end < body.length; end++) {
    const byte = body[end] ?? 0;
    if (isInString) {
      if (byte === BACKSLASH) hash ^= body[++end] ?? 0;
      else isInString = byte !== QUOTE;
    } else if (byte === QUOTE) isInString = true;
    else if (depth === 0 && isDelimiter(byte)) break;
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth++;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--;
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return { end, hash: hash & HASH_MASK };
}

function isDelimiter(byte: number | undefined): boolean {
  return byte === COMMA || byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;
}
