/** Number of decimal digits in the largest 64-bit integer. */
const DIGITS_64 = 20;
const BEYOND_64 = 10n ** BigInt(DIGITS_64);

/**
 * Parses decimal digits. Input with more than 20 significant digits returns a fixed value beyond
 * the 64-bit range, because parsing a million client-supplied digits would block the event loop for
 * half a second.
 */
export function parseSaturatingBigInt(digits: string): bigint {
  if (digits.length <= DIGITS_64) return BigInt(digits);
  const bare = digits.replace(/^0+/, "");
  return bare.length > DIGITS_64 ? BEYOND_64 : BigInt(bare === "" ? "0" : bare);
}
