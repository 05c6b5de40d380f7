import { convertDaysToHours, tryParseDurationMs } from "../duration.ts";
import { BadRequestError } from "../errors.ts";

/** Parses a key's lifetime, rounded up to milliseconds. Throws `BadRequestError`. */
export function parseKeyLifetimeMs(text: string): number {
  const ms = tryParseDurationMs(convertDaysToHours(text)) ?? 0;
  if (ms > 0) return Math.ceil(ms);
  throw new BadRequestError(
    `Invalid lifetime ${JSON.stringify(text)}: use a positive duration, such as 30s or 24h`,
  );
}
