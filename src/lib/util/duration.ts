import { parseSaturatingBigInt } from "./digits.ts";

/**
 * A duration in nanoseconds. Go's range needs a `bigint`, because a `number` is exact only up to
 * 104 days.
 */
export type Nanoseconds = bigint;

/** An invalid duration string. The message matches Go's. */
export class DurationError extends Error {
  override readonly name = "DurationError";
}

const UNITS: ReadonlyMap<string, bigint> = new Map([
  ["ns", 1n],
  ["us", 1_000n],
  ["\u00b5s", 1_000n],
  ["\u03bcs", 1_000n],
  ["ms", 1_000_000n],
  ["s", 1_000_000_000n],
  ["m", 60_000_000_000n],
  ["h", 3_600_000_000_000n],
]);
const LARGEST = (1n << 63n) - 1n;

/**
 * Parses a duration such as `1h30m`, `-1.5s`, `300ms` or `0`. Matches Go's time.ParseDuration,
 * including its error messages.
 */
export function parseDuration(text: string): Nanoseconds {
  let rest = text.replace(/^[+-]/, "");
  if (rest === "0") return 0n;
  if (rest === "") throw invalid(text);
  let total = 0n;
  while (rest !== "") {
    const [number = "", whole = "", fraction = ""] = /^(\d*)(?:\.(\d*))?/.exec(rest) ?? [];
    if (whole === "" && fraction === "") throw invalid(text);
    rest = rest.slice(number.length);
    const name = /^[^.\d]*/.exec(rest)?.[0] ?? "";
    if (name === "") throw new DurationError(`time: missing unit in duration ${quote(text)}`);
    const unit = UNITS.get(name);
    if (unit === undefined)
      throw new DurationError(`time: unknown unit ${quote(name)} in duration ${quote(text)}`);
    rest = rest.slice(name.length);
    total += parseSaturatingBigInt(whole || "0") * unit + fractionToNanoseconds(fraction, unit);
    if (total > LARGEST) throw invalid(text);
  }
  return text.startsWith("-") ? -total : total;
}

/** Formats a duration as Go does: `1h30m0s`, `1.5s`, `300ms`, `0s`. */
export function formatDuration(duration: Nanoseconds): string {
  if (duration === 0n) return "0s";
  const sign = duration < 0n ? "-" : "";
  const size = duration < 0n ? -duration : duration;
  if (size < 1_000n) return `${sign}${size}ns`;
  if (size < 1_000_000n) return `${sign}${formatDecimal(size, 1_000n)}\u00b5s`;
  if (size < 1_000_000_000n) return `${sign}${formatDecimal(size, 1_000_000n)}ms`;
  const minutes = size / 60_000_000_000n;
  const seconds = `${formatDecimal(size % 60_000_000_000n, 1_000_000_000n)}s`;
  if (minutes === 0n) return sign + seconds;
  const hours = minutes / 60n;
  return hours === 0n
    ? `${sign}${minutes}m${seconds}`
    : `${sign}${hours}h${minutes % 60n}m${seconds}`;
}

/** Converts to fractional milliseconds. Loses precision above 2^53 ns. */
export function durationToMs(duration: Nanoseconds): number {
  return Number(duration) / 1e6;
}

/** Parses a Go duration and returns milliseconds. */
export function parseDurationMs(text: string): number {
  return durationToMs(parseDuration(text));
}

/** Like `parseDurationMs`, but returns `undefined` if the text is invalid. */
export function tryParseDurationMs(text: string): number | undefined {
  try {
    return parseDurationMs(text);
  } catch (error) {
    if (error instanceof DurationError) return undefined;
    throw error;
  }
}

/** Converts the days at the start of a duration to hours, which is Go's largest unit. */
export function convertDaysToHours(text: string): string {
  return text.replace(/^([\d.]+)d/, (_, days: string) => `${Number(days) * 24}h`);
}

/** Like `parseDuration`, but throws the result of `toError` if the text is invalid. */
export function requireDuration(text: string, toError: (cause: Error) => Error): Nanoseconds {
  try {
    return parseDuration(text);
  } catch (error) {
    throw error instanceof DurationError ? toError(error) : error;
  }
}

/** Formats milliseconds as a Go duration, truncating to whole nanoseconds. */
export function formatDurationMs(ms: number): string {
  return formatDuration(BigInt(Math.trunc(ms * 1e6)));
}

function fractionToNanoseconds(fraction: string, unit: bigint): bigint {
  // Ignore digits after the 18th. They amount to less than a nanosecond, even if the unit is hours.
  const digits = fraction.slice(0, 18);
  return digits === "" ? 0n : (BigInt(digits) * unit) / 10n ** BigInt(digits.length);
}

function formatDecimal(size: bigint, unit: bigint): string {
  const fraction = String(size % unit)
    .padStart(String(unit).length - 1, "0")
    .replace(/0+$/, "");
  return fraction === "" ? String(size / unit) : `${size / unit}.${fraction}`;
}

function invalid(text: string): DurationError {
  return new DurationError(`time: invalid duration ${quote(text)}`);
}

/** Quotes text without escaping it, as Go 1.15 does. */
function quote(text: string): string {
  return `"${text}"`;
}
