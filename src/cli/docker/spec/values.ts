import { goQuote } from "../../../lib/util/go-quote.ts";

/** The units of Go's `units` package; a byte count may end in `b` as well. */
const UNITS: Readonly<Record<string, number>> = { "": 1, k: 1024, m: 1024 ** 2, g: 1024 ** 3, t: 1024 ** 4, p: 1024 ** 5 };

/** Bytes of `512m`, `1.5g`, `100`. Throws in docker's words. */
export function bytesOf(text: string): number {
  const [, number, unit = ""] = /^(\d+(?:\.\d*)?|\.\d+) ?([kmgtp]?)i?b?$/i.exec(text) ?? [];
  if (number === undefined) throw new Error(`invalid size: '${text}'`);
  return Math.trunc(Number(number) * (UNITS[unit.toLowerCase()] ?? 1));
}

/** Billionths of a processor of `0.5`. */
export function nanoCpusOf(text: string): number {
  if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text)) throw new Error(`failed to parse ${text} as a rational number`);
  const nano = Number(text) * 1e9;
  if (Math.abs(nano - Math.round(nano)) > 1e-3) throw new Error("value is too precise");
  return Math.round(nano);
}

/** `name=value,"name=a,b"`: fields of a line of CSV, names in small letters. A name alone has no value. */
export function fieldsOf(text: string): readonly (readonly [name: string, value: string | undefined])[] {
  const fields: string[] = [];
  let field = "";
  let quoted = false;
  for (let at = 0; at < text.length; at++) {
    const letter = text.charAt(at);
    if (quoted && letter === '"' && text.charAt(at + 1) === '"') {
      field += '"';
      at += 1;
    } else if (letter === '"' && (quoted || field === "")) quoted = !quoted;
    else if (letter === "," && !quoted) {
      fields.push(field);
      field = "";
    } else field += letter;
  }
  return [...fields, field].map((each) => {
    const sign = each.indexOf("=");
    return sign < 0 ? [each.trim().toLowerCase(), undefined] : [each.slice(0, sign).trim().toLowerCase(), each.slice(sign + 1).trim()];
  });
}

/** `NAME=VALUE` pairs; a name alone has an empty value. */
export function pairsOf(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(texts.map((text) => splitAt(text)));
}

export function splitAt(text: string, sign = "="): [string, string] {
  const at = text.indexOf(sign);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + sign.length)];
}

/** A whole number that fits, in Go's words otherwise. */
export function countOf(text: string, parser = "ParseUint"): number {
  if (!/^\d+$/.test(text)) throw new Error(`strconv.${parser}: parsing ${goQuote(text)}: invalid syntax`);
  return Number(text);
}

/** The words of a command as a shell reads them: quotes and backslashes, nothing else. Throws where a quote stays open. */
export function wordsOf(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const letter = line.charAt(at);
    if (letter === "\\" && quote !== "'" && at + 1 < line.length) {
      at += 1;
      word = (word ?? "") + line.charAt(at);
    } else if (quote !== "") {
      if (letter === quote) quote = "";
      else word = (word ?? "") + letter;
    } else if (letter === '"' || letter === "'") {
      quote = letter;
      word ??= "";
    } else if (/\s/.test(letter)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else word = (word ?? "") + letter;
  }
  if (quote !== "") throw new Error("EOF found when expecting closing quote");
  return word === undefined ? words : [...words, word];
}
