import { KvorumError } from "../../../lib/util/errors.ts";
import { goQuote } from "../../../lib/util/go-quote.ts";

const NANOS = 1_000_000_000n;
const DIGITS = 9;

/** Reads `?since=` and `?until=`: seconds since 1970, with up to nine digits after the point. Gives nanoseconds; `undefined`: nothing was said. */
export function timeOf(text: string | null): bigint | undefined {
  if (text === null || text === "") return undefined;
  const [, seconds, fraction = ""] = /^([+-]?\d+)(?:\.(\d{1,9}))?$/.exec(text) ?? [];
  if (seconds === undefined) throw new KvorumError("internal", `strconv.ParseInt: parsing ${goQuote(text)}: invalid syntax`);
  return BigInt(seconds) * NANOS + BigInt(fraction.padEnd(DIGITS, "0"));
}

/** As the engine takes it. */
export function formatTime(at: bigint): string {
  return `${at / NANOS}.${String(at % NANOS).padStart(DIGITS, "0")}`;
}
