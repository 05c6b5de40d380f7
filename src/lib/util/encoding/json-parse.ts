import type { JsonObject, JsonValue } from "../json.ts";
import { formatLineAndColumn } from "./text-file.ts";

/** Invalid JSON. The message matches Go's encoding/json, because Consul clients see it. */
export class JsonSyntaxError extends Error {
  override readonly name = "JsonSyntaxError";
  /** The position of the unexpected character in the text, if there is one. */
  readonly offset: number | undefined;

  constructor(message: string, offset?: number) {
    super(message);
    this.offset = offset;
  }
}

/** Maximum nesting depth. Go allows 10,000, which would overflow this parser's stack. */
const MAX_DEPTH = 1_000;

/**
 * Parses the first JSON value in the text and ignores the rest, like Go's `json.Decoder`. Objects
 * have no prototype, so any key is safe; for duplicate keys, the last one wins. Throws
 * `JsonSyntaxError` with Go's message, such as `EOF` for empty input or `unexpected EOF` for
 * truncated input.
 */
export function parseJson(text: string): JsonValue {
  const parser = new Parser(text);
  if (parser.atEnd()) throw new JsonSyntaxError("EOF");
  return parser.value(VALUE_CONTEXT, 0);
}

/** Like `parseJson`, but yields between parts of the text. */
export function* parseJsonInSteps(text: string): Generator<void, JsonValue> {
  const parser = new Parser(text);
  if (parser.atEnd()) throw new JsonSyntaxError("EOF");
  return yield* parser.valueInSteps(0);
}

/** Converts the text of a number that has a fraction or an exponent, or is `-0`. */
type FloatReader = (literal: string) => object;

/** Parses text that contains exactly one JSON value, like Go's `json.Unmarshal`. */
export function parseSingleJsonValue(text: string): JsonValue;
export function parseSingleJsonValue(text: string, readFloat: FloatReader): unknown;
export function parseSingleJsonValue(text: string, readFloat?: FloatReader): unknown {
  const parser = new Parser(text, readFloat);
  if (parser.atEnd()) throw new JsonSyntaxError("unexpected end of JSON input");
  const value = parser.value(VALUE_CONTEXT, 0);
  if (!parser.atEnd()) throw parser.unexpected("after top-level value");
  return value;
}

/**
 * Like `parseSingleJsonValue`, but errors name the line and column. Use it for files that users
 * write.
 */
export function parseJsonFile(text: string): JsonValue {
  try {
    return parseSingleJsonValue(text);
  } catch (error) {
    if (!(error instanceof JsonSyntaxError) || error.offset === undefined) throw error;
    if (error.offset >= text.length) throw new JsonSyntaxError("unexpected end of JSON input");
    throw new JsonSyntaxError(
      `${error.message} at ${formatLineAndColumn(text, error.offset)}`,
      error.offset,
    );
  }
}

/**
 * Maximum number of digits in an integer. No Go numeric type holds a longer integer, and parsing a
 * million digits would block the event loop for half a second.
 */
const MAX_DIGITS = 1_000;

/** Number of characters that `parseJsonInSteps` reads between yields. */
const STEP_LENGTH = 4_096;

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  "\\": "\\",
  "/": "/",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
};
const VALUE_CONTEXT = "looking for beginning of value";
const KEY_CONTEXT = "looking for beginning of object key string";
const LONE_SURROGATE = /\p{Surrogate}/gu;
const NUMBER_START = /[-0-9]/;

class Parser {
  readonly #text: string;
  readonly #readFloat: FloatReader | undefined;
  #at = 0;
  #stepEnd = STEP_LENGTH;

  constructor(text: string, readFloat?: FloatReader) {
    this.#text = text;
    this.#readFloat = readFloat;
  }

  /** Skips whitespace and reports whether the input is exhausted. */
  atEnd(): boolean {
    for (; this.#at < this.#text.length; this.#at++) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return false;
    }
    return true;
  }

  unexpected(context: string): JsonSyntaxError {
    const char = this.#text[this.#at];
    return new JsonSyntaxError(
      char === undefined ? "unexpected EOF" : `invalid character ${quoteChar(char)} ${context}`,
      this.#at,
    );
  }

  value(context: string, depth: number): JsonValue {
    if (depth > MAX_DEPTH) throw new JsonSyntaxError("exceeded max depth");
    if (this.atEnd()) throw this.unexpected(context);
    const char = this.#text[this.#at] ?? "";
    if (char === '"') return this.#string();
    if (char === "{") return this.#object(depth);
    if (char === "[") return this.#array(depth);
    if (char === "t") return this.#word("true", true);
    if (char === "f") return this.#word("false", false);
    if (char === "n") return this.#word("null", null);
    if (NUMBER_START.test(char)) return this.#number();
    throw this.unexpected(context);
  }

  /** Like `value`, but yields between the members of objects and arrays. */
  *valueInSteps(depth: number): Generator<void, JsonValue> {
    if (depth > MAX_DEPTH || !this.#isAtContainer()) return this.value(VALUE_CONTEXT, depth);
    const isObject = this.#text[this.#at] === "{";
    const object: Record<string, JsonValue> = Object.create(null) as Record<string, JsonValue>;
    const list: JsonValue[] = [];
    let hasMore = this.#open(isObject ? "}" : "]");
    while (hasMore) {
      if (this.#at >= this.#stepEnd) {
        this.#stepEnd = this.#at + STEP_LENGTH;
        yield;
      }
      const name = isObject ? this.#name() : undefined;
      const value = this.#isAtContainer()
        ? yield* this.valueInSteps(depth + 1)
        : this.value(VALUE_CONTEXT, depth + 1);
      if (name === undefined) list.push(value);
      else object[name] = value;
      hasMore = this.#separator(isObject ? "}" : "]");
    }
    return isObject ? object : list;
  }

  #isAtContainer(): boolean {
    return !this.atEnd() && (this.#text[this.#at] === "{" || this.#text[this.#at] === "[");
  }

  #object(depth: number): JsonObject {
    const object: Record<string, JsonValue> = Object.create(null) as Record<string, JsonValue>;
    for (let hasMore = this.#open("}"); hasMore; hasMore = this.#separator("}")) {
      const name = this.#name();
      object[name] = this.value(VALUE_CONTEXT, depth + 1);
    }
    return object;
  }

  #array(depth: number): JsonValue[] {
    const list: JsonValue[] = [];
    for (let hasMore = this.#open("]"); hasMore; hasMore = this.#separator("]"))
      list.push(this.value(VALUE_CONTEXT, depth + 1));
    return list;
  }

  /** Consumes an opening bracket, and `close` if it follows. Returns whether a member follows. */
  #open(close: "}" | "]"): boolean {
    this.#at++;
    if (this.#next(close === "}" ? KEY_CONTEXT : VALUE_CONTEXT) !== close) return true;
    this.#at++;
    return false;
  }

  /** Consumes an object key and its colon. */
  #name(): string {
    if (this.#next(KEY_CONTEXT) !== '"') throw this.unexpected(KEY_CONTEXT);
    const name = this.#string();
    if (this.#next("after object key") !== ":") throw this.unexpected("after object key");
    this.#at++;
    return name;
  }

  /** Consumes a comma or `close`. Returns whether a member follows. */
  #separator(close: "}" | "]"): boolean {
    const context = close === "}" ? "after object key:value pair" : "after array element";
    const char = this.#next(context);
    if (char !== "," && char !== close) throw this.unexpected(context);
    this.#at++;
    return char === ",";
  }

  /** Returns the next non-whitespace character. Throws at the end of the input. */
  #next(context: string): string {
    if (this.atEnd()) throw this.unexpected(context);
    return this.#text[this.#at] ?? "";
  }

  #word<T>(word: string, value: T): T {
    for (let more = 1; more < word.length; more++) {
      this.#at++;
      const wanted = word[more] ?? "";
      if (this.#text[this.#at] !== wanted)
        throw this.unexpected(`in literal ${word} (expecting ${quoteChar(wanted)})`);
    }
    this.#at++;
    return value;
  }

  #string(): string {
    let out = "";
    let from = ++this.#at;
    let mayHaveSurrogates = false;
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code === 0x22) break;
      if (Number.isNaN(code) || code < 0x20) throw this.unexpected("in string literal");
      if (code === 0x5c) {
        out += this.#text.slice(from, this.#at) + this.#escape();
        from = this.#at;
        mayHaveSurrogates = true;
      } else {
        if (code >= 0xd800) mayHaveSurrogates = true;
        this.#at++;
      }
    }
    out += this.#text.slice(from, this.#at++);
    return mayHaveSurrogates ? out.replace(LONE_SURROGATE, "\ufffd") : out;
  }

  /** Consumes the escape sequence that starts at the current backslash. */
  #escape(): string {
    const char = this.#text[++this.#at];
    if (char === "u") {
      let code = 0;
      for (let digit = 0; digit < 4; digit++) {
        const value = Number.parseInt(this.#text[++this.#at] ?? "", 16);
        if (Number.isNaN(value)) throw this.unexpected("in \\u hexadecimal character escape");
        code = code * 16 + value;
      }
      this.#at++;
      return String.fromCharCode(code);
    }
    const decoded = char === undefined ? undefined : ESCAPES[char];
    if (decoded === undefined) throw this.unexpected("in string escape code");
    this.#at++;
    return decoded;
  }

  #number(): JsonValue {
    const start = this.#at;
    let isInteger = true;
    if (this.#text[this.#at] === "-") this.#at++;
    if (this.#text[this.#at] === "0") this.#at++;
    else this.#digits("in numeric literal");
    if (this.#text[this.#at] === ".") {
      isInteger = false;
      this.#at++;
      this.#digits("after decimal point in numeric literal");
    }
    if (this.#text[this.#at] === "e" || this.#text[this.#at] === "E") {
      isInteger = false;
      this.#at++;
      if (this.#text[this.#at] === "+" || this.#text[this.#at] === "-") this.#at++;
      this.#digits("in exponent of numeric literal");
    }
    const literal = this.#text.slice(start, this.#at);
    const value = Number(literal);
    if (isInteger && literal.length > MAX_DIGITS)
      throw new JsonSyntaxError(`cannot unmarshal a number of ${literal.length} digits`);
    if (!isInteger && !Number.isFinite(value))
      throw new JsonSyntaxError(
        `json: cannot unmarshal number ${literal.slice(0, 100)} into Go value of type float64`,
      );
    // The cast is safe because the caller that passes a reader gets its result as `unknown`.
    if (this.#readFloat !== undefined && (!isInteger || literal === "-0"))
      return this.#readFloat(literal) as JsonValue;
    return isInteger && !Number.isSafeInteger(value) ? BigInt(literal) : value;
  }

  #digits(context: string): void {
    const start = this.#at;
    while (isDigit(this.#text.charCodeAt(this.#at))) this.#at++;
    if (this.#at === start) throw this.unexpected(context);
  }
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** Quotes a character as Go's JSON scanner does in error messages. */
function quoteChar(char: string): string {
  if (char === "'") return "'\\''";
  if (char === '"') return "'\"'";
  const code = char.charCodeAt(0);
  if (char === "\\") return "'\\\\'";
  const named: Readonly<Record<string, string>> = {
    "\n": "\\n",
    "\r": "\\r",
    "\t": "\\t",
    "\b": "\\b",
    "\f": "\\f",
    "\v": "\\v",
    "\u0007": "\\a",
  };
  const name = named[char];
  if (name !== undefined) return `'${name}'`;
  if (code < 0x20 || code === 0x7f) return `'\\x${code.toString(16).padStart(2, "0")}'`;
  // For a non-ASCII character, Go prints only the first UTF-8 byte, because its scanner reads
  // bytes.
  return code < 0x80
    ? `'${char}'`
    : `'${String.fromCharCode(Buffer.from(char, "utf8")[0] ?? code)}'`;
}
