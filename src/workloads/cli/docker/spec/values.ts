import { parse as parseCsv } from "csv-parse/sync";
import { quoteGoString } from "../../../../lib/util/encoding/go-quote.ts";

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
  // No argument contains NUL, so a line break stays in its field.
  const [fields = [""]] = parseCsv(text, { relax_quotes: true, record_delimiter: "\0" });
  return fields.map((each) => {
    const separator = each.indexOf("=");
    return separator < 0
      ? [each.trim().toLowerCase(), undefined]
      : [each.slice(0, separator).trim().toLowerCase(), each.slice(separator + 1).trim()];
  });
}

/** Parses `NAME=VALUE` pairs. A bare name has an empty value. */
export function parseKeyValuePairs(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(texts.map((text) => splitAtFirstSeparator(text)));
}

export function splitAtFirstSeparator(text: string, separator = "="): [string, string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + separator.length)];
}

/** Parses a non-negative integer. Throws Go's error message for invalid input. */
export function parseNonNegativeInteger(text: string, parser = "ParseUint"): number {
  if (!/^\d+$/.test(text))
    throw new Error(`strconv.${parser}: parsing ${quoteGoString(text)}: invalid syntax`);
  return Number(text);
}
