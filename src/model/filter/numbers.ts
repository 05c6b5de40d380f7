import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import { quoteGoString } from "../../lib/util/go-quote.ts";

const INT64_MAX = (1n << 63n) - 1n;
const TRUE = new Set(["1", "t", "T", "TRUE", "true", "True"]);
const FALSE = new Set(["0", "f", "F", "FALSE", "false", "False"]);

/**
 * Parses an integer like Go's `strconv.ParseInt(text, 0, 64)`, with `0x`, `0b`, `0o` and `0`
 * prefixes and `_` separators.
 */
export function parseFilterInteger(text: string): number | { readonly error: string } {
  const match =
    /^([+-]?)(?:0[xX]((?:_?[0-9a-fA-F])+)|0[bB]((?:_?[01])+)|(?:0[oO]|0)((?:_?[0-7])+)|([0-9](?:_?[0-9])*))$/.exec(
      text,
    );
  if (match === null)
    return { error: `strconv.ParseInt: parsing ${quoteGoString(text)}: invalid syntax` };
  const [, sign, hex, binary, octal, decimal] = match;
  const digits = (hex ?? binary ?? octal ?? decimal ?? "").replaceAll("_", "");
  const base =
    hex !== undefined ? "0x" : binary !== undefined ? "0b" : octal !== undefined ? "0o" : "";
  const size = base === "" ? parseSaturatingBigInt(digits) : BigInt(base + digits);
  if (size > (sign === "-" ? INT64_MAX + 1n : INT64_MAX))
    return { error: `strconv.ParseInt: parsing ${quoteGoString(text)}: value out of range` };
  return Number(sign === "-" ? -size : size);
}

/** Parses a boolean like Go's `strconv.ParseBool`. */
export function parseFilterBoolean(text: string): boolean | { readonly error: string } {
  if (TRUE.has(text)) return true;
  return FALSE.has(text)
    ? false
    : { error: `strconv.ParseBool: parsing ${quoteGoString(text)}: invalid syntax` };
}
