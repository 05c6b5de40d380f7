import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";

/** A parsed number, or 0 with the error message from Go's `strconv`. */
export interface NumberParseResult<T> {
  readonly found: T;
  readonly error: string | undefined;
}

const INTEGER = /^([+-]?)(0[xX]_?[0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]*|[1-9][0-9]*)$/;
const FLOAT = /^[+-]?(([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?|inf(inity)?|nan)$/i;
const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;

/**
 * Parses like Go's `strconv.ParseInt` with base 0: a `0x`, `0b`, `0o` or `0` prefix selects the
 * base.
 */
export function parseInt64(text: string): NumberParseResult<bigint> {
  const [, sign = "", digits = ""] = INTEGER.exec(text) ?? [];
  if (digits === "")
    return { found: 0n, error: `strconv.ParseInt: parsing ${quoteGoString(text)}: invalid syntax` };
  const octal = /^0[0-7]+$/.test(digits);
  const plain = octal ? `0o${digits.slice(1)}` : digits.replaceAll("_", "");
  const size = /^\d+$/.test(plain) ? parseSaturatingBigInt(plain) : BigInt(plain);
  const found = sign === "-" ? -size : size;
  return found < MIN || found > MAX
    ? { found: 0n, error: `strconv.ParseInt: parsing ${quoteGoString(text)}: value out of range` }
    : { found, error: undefined };
}

/** Parses like Go's `strconv.ParseFloat`, but accepts only decimal numbers. */
export function parseFloat64(text: string): NumberParseResult<number> {
  if (!FLOAT.test(text))
    return {
      found: 0,
      error: `strconv.ParseFloat: parsing ${quoteGoString(text)}: invalid syntax`,
    };
  const sign = text.startsWith("-") ? -1 : 1;
  if (/nan$/i.test(text)) return { found: Number.NaN, error: undefined };
  if (/inf/i.test(text)) return { found: sign * Number.POSITIVE_INFINITY, error: undefined };
  const found = Number(text);
  return Number.isFinite(found)
    ? { found, error: undefined }
    : { found: 0, error: `strconv.ParseFloat: parsing ${quoteGoString(text)}: value out of range` };
}

/**
 * Formats a number like Go's `strconv.FormatFloat` with format `g` and the shortest precision. Uses
 * scientific notation if the decimal exponent is below -4 or above 5.
 */
export function formatFloat(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  if (Object.is(value, -0)) return "-0";
  const [digits = "", power = "0"] = value.toExponential().split("e");
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${digits}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}
