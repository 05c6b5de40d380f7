import { type ByteString, byteStringToUtf8, EMPTY_BYTES } from "../../lib/util/byte-string.ts";

/**
 * A query string, parsed like Go's net/url: `&` and `;` are separators, `+` is a space, and the
 * first of repeated names wins. Values are stored as bytes and decoded on demand.
 */
export class QueryParams {
  readonly #names: readonly ByteString[];
  readonly #values: readonly ByteString[];

  private constructor(names: readonly ByteString[], values: readonly ByteString[]) {
    this.#names = names;
    this.#values = values;
  }

  static readonly NONE = new QueryParams([], []);

  /** Parses a query string. Returns `undefined` if an escape is invalid. */
  static parse(raw: string): QueryParams | undefined {
    if (raw === "") return QueryParams.NONE;
    const names: ByteString[] = [];
    const values: ByteString[] = [];
    for (const pair of raw.includes(";") ? raw.split(/[&;]/) : raw.split("&")) {
      if (pair === "") continue;
      const equals = pair.indexOf("=");
      const name = decodePercentEscapes(equals === -1 ? pair : pair.slice(0, equals), true);
      const value =
        equals === -1 ? EMPTY_BYTES : decodePercentEscapes(pair.slice(equals + 1), true);
      if (name === undefined || value === undefined) return undefined;
      names.push(name);
      values.push(value);
    }
    return new QueryParams(names, values);
  }

  get names(): readonly ByteString[] {
    return this.#names;
  }

  has(name: string): boolean {
    return this.#names.includes(name as ByteString);
  }

  hasAny(names: ReadonlySet<string>): boolean {
    return this.#names.some((name) => names.has(name));
  }

  /** Returns a parameter's value, or an empty string if it is absent. */
  get(name: string): string {
    const bytes = this.bytes(name);
    return bytes === "" ? "" : byteStringToUtf8(bytes);
  }

  bytes(name: string): ByteString {
    const at = this.#names.indexOf(name as ByteString);
    return at === -1 ? EMPTY_BYTES : (this.#values[at] ?? EMPTY_BYTES);
  }

  without(...omitted: readonly string[]): QueryParams {
    const isKept = (_: unknown, at: number): boolean => !omitted.includes(this.#names[at] ?? "");
    return new QueryParams(this.#names.filter(isKept), this.#values.filter(isKept));
  }

  /** Returns the query string, without a question mark. */
  encode(): string {
    const pairs = this.#names.map((name, at) => [name, this.#values[at] ?? EMPTY_BYTES]);
    return pairs.map((pair) => pair.map(encodePercentEscapes).join("=")).join("&");
  }

  all(name: string): string[] {
    return this.#values.filter((_, at) => this.#names[at] === name).map(byteStringToUtf8);
  }
}

/**
 * Decodes percent escapes, or returns `undefined` if one is invalid. Each character of `raw` is one
 * byte, as in node:http.
 */
export function decodePercentEscapes(raw: string, plusIsSpace: boolean): ByteString | undefined {
  const text = plusIsSpace && raw.includes("+") ? raw.replaceAll("+", " ") : raw;
  let percent = text.indexOf("%");
  if (percent === -1) return text as ByteString;
  let out = "";
  let from = 0;
  for (; percent !== -1; percent = text.indexOf("%", from)) {
    const code = hexPair(text, percent + 1);
    if (code === -1) return undefined;
    out += text.slice(from, percent) + String.fromCharCode(code);
    from = percent + 3;
  }
  return (out + text.slice(from)) as ByteString;
}

function encodePercentEscapes(bytes: ByteString): string {
  return bytes.replace(/[^\w.~-]/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex")}`);
}

function hexPair(text: string, at: number): number {
  const high = hexDigit(text.charCodeAt(at));
  const low = hexDigit(text.charCodeAt(at + 1));
  return high === -1 || low === -1 ? -1 : high * 16 + low;
}

function hexDigit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const letter = code | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
