import { type ByteString, byteStringToUtf8 } from "./byte-string.ts";

/**
 * A JSON value. Integers beyond 2^53 are `bigint`s, so that uint64 values stay exact. `undefined`
 * properties are omitted on output and never produced by parsing.
 */
export type JsonValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly JsonValue[]
  | JsonObject;
export interface JsonObject {
  readonly [name: string]: JsonValue | undefined;
}

const PLAIN = /^[\x20\x21\x23-\x25\x27-\x3b\x3d\x3f-\x5b\x5d-\x7f]*$/;
// Matches characters that may need escaping. `[^ -\uffff]` matches the control characters below
// U+0020.
const SPECIAL = /["\\<>&\u2028\u2029\ud800-\udfff]|[^ -\uffff]/;
const SURROGATE = /[\ud800-\udfff]/;
const UNLIKE_GO = /[<>&\u2028\u2029]|\\[bfu]/;
const LONE_SURROGATE = /\p{Surrogate}/gu;

/**
 * Serializes compact JSON. Like Go's encoding/json, always escapes `<`, `>`, `&`, U+2028 and
 * U+2029.
 */
export function writeJson(value: JsonValue): string {
  if (typeof value === "string") return quoteJson(value);
  // No conversion is needed, because JavaScript and Go format numbers identically. Both use the
  // shortest form, and use exponent notation for magnitudes below 1e-6 or at least 1e21.
  if (value === null || typeof value !== "object") return String(value);
  if (isJsonArray(value)) {
    let text = "[";
    for (let at = 0; at < value.length; at++)
      text += (at === 0 ? "" : ",") + writeJson(value[at] ?? null);
    return `${text}]`;
  }
  let text = "{";
  for (const name of Object.keys(value)) {
    const member = value[name];
    if (member !== undefined)
      text += `${text.length === 1 ? "" : ","}${quoteJson(name)}:${writeJson(member)}`;
  }
  return `${text}}`;
}

/**
 * Returns the same text as `writeJson`, but is several times faster for large values. It uses
 * `JSON.stringify` whenever that produces identical output.
 */
export function writeLargeJson(value: JsonValue): string {
  try {
    const text = JSON.stringify(value);
    return UNLIKE_GO.test(text) ? writeJson(value) : text;
  } catch {
    return writeJson(value); // The value contains a bigint.
  }
}

/** Reports whether a JSON value is an array. `Array.isArray` does not narrow read-only arrays. */
export function isJsonArray(value: JsonValue | undefined): value is readonly JsonValue[] {
  return Array.isArray(value);
}

export function isJsonObject(value: JsonValue | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the value if it is an object, and an empty object otherwise. */
export function asJsonObject(value: JsonValue | undefined): JsonObject {
  return isJsonObject(value) ? value : {};
}

/** Quotes text as a JSON string. A lone surrogate becomes U+FFFD, as in Go. */
export function quoteJson(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  if (!SPECIAL.test(text)) return `"${text}"`;
  const wellFormed = SURROGATE.test(text) ? text.replace(LONE_SURROGATE, "\ufffd") : text;
  let out = '"';
  let from = 0;
  for (let at = 0; at < wellFormed.length; at++) {
    const code = getEscape(wellFormed.charCodeAt(at));
    if (code === undefined) continue;
    out += wellFormed.slice(from, at) + code;
    from = at + 1;
  }
  return `${out}${wellFormed.slice(from)}"`;
}

/**
 * Quotes UTF-8 bytes as a JSON string. Each invalid byte becomes the escape for U+FFFD, as in Go.
 */
export function quoteJsonBytes(bytes: ByteString): string {
  if (PLAIN.test(bytes)) return `"${bytes}"`;
  const text = byteStringToUtf8(bytes);
  return text.includes("\ufffd") ? quoteInvalidUtf8(bytes) : quoteJson(text);
}

/**
 * Indents compact JSON like Go's `json.Indent`: `[]` and `{}` stay on one line, and a space follows
 * each colon.
 */
export function indentJson(text: string, indent = "    ", position = { depth: 0 }): string {
  let out = "";
  // `position` carries the depth from one chunk of a stream to the next.
  let { depth } = position;
  let from = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) {
      at = endOfString(text, at);
    } else if (code === 0x7b || code === 0x5b) {
      const next = text.charCodeAt(at + 1);
      if (next === 0x7d || next === 0x5d) {
        at++;
      } else {
        depth++;
        out += `${text.slice(from, at + 1)}\n${indent.repeat(depth)}`;
        from = at + 1;
      }
    } else if (code === 0x7d || code === 0x5d) {
      depth--;
      out += `${text.slice(from, at)}\n${indent.repeat(depth)}`;
      from = at;
    } else if (code === 0x2c) {
      out += `${text.slice(from, at + 1)}\n${indent.repeat(depth)}`;
      from = at + 1;
    } else if (code === 0x3a) {
      out += `${text.slice(from, at + 1)} `;
      from = at + 1;
    }
  }
  position.depth = depth;
  return out + text.slice(from);
}

/** Returns the index of the quote that closes the string starting at `open`. */
function endOfString(text: string, open: number): number {
  for (
    let close = text.indexOf('"', open + 1);
    close !== -1;
    close = text.indexOf('"', close + 1)
  ) {
    let slashes = 0;
    while (text.charCodeAt(close - 1 - slashes) === 0x5c) slashes++;
    if (slashes % 2 === 0) return close;
  }
  return text.length;
}

/** Returns the escape sequence for a character, or `undefined` if it needs none. */
function getEscape(code: number): string | undefined {
  // Fast path for lowercase letters and most other text.
  if (code > 0x5c && code !== 0x2028 && code !== 0x2029) return undefined;
  if (code === 0x22) return '\\"';
  if (code === 0x5c) return "\\\\";
  if (code === 0x0a) return "\\n";
  if (code === 0x0d) return "\\r";
  if (code === 0x09) return "\\t";
  if (
    code < 0x20 ||
    code === 0x3c ||
    code === 0x3e ||
    code === 0x26 ||
    code === 0x2028 ||
    code === 0x2029
  ) {
    return `\\u${code.toString(16).padStart(4, "0")}`;
  }
  return undefined;
}

function quoteInvalidUtf8(bytes: ByteString): string {
  let out = "";
  for (let at = 0; at < bytes.length; ) {
    const length = runeLength(bytes, at);
    out +=
      length === 0
        ? "\\ufffd"
        : quoteJson(byteStringToUtf8(bytes.slice(at, at + length) as ByteString)).slice(1, -1);
    at += length === 0 ? 1 : length;
  }
  return `"${out}"`;
}

/** Returns the length of the UTF-8 sequence at `at`, or 0 if it is invalid. */
function runeLength(bytes: string, at: number): number {
  const first = bytes.charCodeAt(at);
  if (first < 0x80) return 1;
  const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || at + length > bytes.length) return 0;
  const second = bytes.charCodeAt(at + 1);
  const low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (second < low || second > high) return 0;
  for (let more = 2; more < length; more++)
    if ((bytes.charCodeAt(at + more) & 0xc0) !== 0x80) return 0;
  return length;
}

/** Returns the objects in an array, or an empty list if the value is not an array. */
export function asJsonObjects(value: JsonValue | undefined): readonly JsonObject[] {
  return isJsonArray(value) ? value.filter(isJsonObject) : [];
}

/** Converts the items of an array to strings. Returns an empty list for any other value. */
export function asStrings(value: JsonValue | undefined): string[] {
  return isJsonArray(value) ? value.map(String) : [];
}

/** Returns the value if it is a string, and an empty string otherwise. */
export function asString(value: unknown): string {
  return typeof value === "string" ? value : "";
}
