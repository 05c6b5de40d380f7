import { goQuote } from "../../../lib/util/go-quote.ts";

/** Size units, as in Go's `units` package. A size may also end in `b`. */
const UNITS: Readonly<Record<string, number>> = {
  "": 1,
  k: 1024,
  m: 1024 ** 2,
  g: 1024 ** 3,
  t: 1024 ** 4,
  p: 1024 ** 5,
};

/**
 * Parses a size such as `512m`, `1.5g` or `100` into bytes. Throws Docker's error for invalid
 * input.
 */
export function parseByteSize(text: string): number {
  const [, number, unit = ""] = /^(\d+(?:\.\d*)?|\.\d+) ?([kmgtp]?)i?b?$/i.exec(text) ?? [];
  if (number === undefined) throw new Error(`invalid size: '${text}'`);
  return Math.trunc(Number(number) * (UNITS[unit.toLowerCase()] ?? 1));
}

/** Parses a CPU count such as `0.5` into billionths of a CPU. */
export function parseNanoCpus(text: string): number {
  if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text))
    throw new Error(`failed to parse ${text} as a rational number`);
  const nano = Number(text) * 1e9;
  if (Math.abs(nano - Math.round(nano)) > 1e-3) throw new Error("value is too precise");
  return Math.round(nano);
}

/**
 * Parses a CSV line such as `name=value,"name=a,b"` into pairs with lowercase names. A bare name
 * has an undefined value.
 */
export function parseCsvFields(
  text: string,
): readonly (readonly [name: string, value: string | undefined])[] {
  const fields: string[] = [];
  let field = "";
  let quoted = false;
  for (let at = 0; at < text.length; at++) {
    const char = text.charAt(at);
    if (quoted && char === '"' && text.charAt(at + 1) === '"') {
      field += '"';
      at += 1;
    } else if (char === '"' && (quoted || field === "")) quoted = !quoted;
    else if (char === "," && !quoted) {
      fields.push(field);
      field = "";
    } else field += char;
  }
  return [...fields, field].map((each) => {
    const separator = each.indexOf("=");
    return separator < 0
      ? [each.trim().toLowerCase(), undefined]
      : [each.slice(0, separator).trim().toLowerCase(), each.slice(separator + 1).trim()];
  });
}

/** Parses `NAME=VALUE` pairs. A bare name has an empty value. */
export function parseKeyValuePairs(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(texts.map((text) => splitAt(text)));
}

export function splitAt(text: string, separator = "="): [string, string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + separator.length)];
}

/** Parses a non-negative integer. Throws Go's error message for invalid input. */
export function parseCount(text: string, parser = "ParseUint"): number {
  if (!/^\d+$/.test(text))
    throw new Error(`strconv.${parser}: parsing ${goQuote(text)}: invalid syntax`);
  return Number(text);
}

/**
 * Splits a command line using shell quoting and backslash rules, without expansion. Throws on an
 * unclosed quote.
 */
export function splitShellWords(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (char === "\\" && quote !== "'" && at + 1 < line.length) {
      at += 1;
      word = (word ?? "") + line.charAt(at);
    } else if (quote !== "") {
      if (char === quote) quote = "";
      else word = (word ?? "") + char;
    } else if (char === '"' || char === "'") {
      quote = char;
      word ??= "";
    } else if (/\s/.test(char)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else word = (word ?? "") + char;
  }
  if (quote !== "") throw new Error("EOF found when expecting closing quote");
  return word === undefined ? words : [...words, word];
}
