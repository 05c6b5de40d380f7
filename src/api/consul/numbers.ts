import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import { parseGoBool, quoteGoString } from "../../lib/util/encoding/go-quote.ts";

const UINT64_MAX = (1n << 64n) - 1n;

/**
 * Parses a number like Go's `strconv.ParseUint(text, 10, 64)`. Returns Go's error message for
 * invalid input.
 */
export function parseUint(text: string): bigint | string {
  if (!/^[0-9]+$/.test(text))
    return `strconv.ParseUint: parsing ${quoteGoString(text)}: invalid syntax`;
  const value = parseSaturatingBigInt(text);
  return value > UINT64_MAX
    ? `strconv.ParseUint: parsing ${quoteGoString(text)}: value out of range`
    : value;
}

/** Parses a number like Go's `strconv.Atoi`. Returns Go's error message for invalid input. */
export function parseInteger(text: string): number | string {
  if (!/^[+-]?[0-9]+$/.test(text))
    return `strconv.Atoi: parsing ${quoteGoString(text)}: invalid syntax`;
  const value = Number(text);
  return Number.isSafeInteger(value)
    ? value
    : `strconv.Atoi: parsing ${quoteGoString(text)}: value out of range`;
}

/** Parses a boolean like Go's `strconv.ParseBool`. Returns Go's error message for invalid input. */
export function parseBool(text: string): boolean | string {
  return parseGoBool(text) ?? `strconv.ParseBool: parsing ${quoteGoString(text)}: invalid syntax`;
}
