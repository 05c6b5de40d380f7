import { quoteGoString } from "../../../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";

const NANOS = 1_000_000_000n;
const DIGITS = 9;

/**
 * Parses `since` or `until`: Unix seconds with up to nine decimals. Returns nanoseconds, or
 * `undefined` if the value is absent.
 */
export function parseEngineTimestamp(text: string | null): bigint | undefined {
  if (text === null || text === "") return undefined;
  const [, seconds, fraction = ""] = /^([+-]?\d+)(?:\.(\d{1,9}))?$/.exec(text) ?? [];
  if (seconds === undefined)
    throw new KvorumError(
      "internal",
      `strconv.ParseInt: parsing ${quoteGoString(text)}: invalid syntax`,
    );
  return BigInt(seconds) * NANOS + BigInt(fraction.padEnd(DIGITS, "0"));
}

/** Formats nanoseconds as an Engine API timestamp. */
export function formatEngineTimestamp(at: bigint): string {
  return `${at / NANOS}.${String(at % NANOS).padStart(DIGITS, "0")}`;
}
