import { parseLocalTime, parseRfc3339Time, realClock } from "../../../lib/platform/index.ts";
import { parseDurationMs } from "../../../lib/util/duration.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";

const UNIX_TIME = /^\d+(\.\d{1,9})?$/;
const DURATION = /^(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+$/;
const DATE_TIME = /^(\d{4}-\d\d-\d\d)(?:T(\d\d)(:\d\d)?(:\d\d(?:\.\d+)?)?)?(Z|[+-]\d\d:\d\d)?$/;

/**
 * Converts the value of `--since` or `--until` to the Unix seconds that the Engine API expects. A
 * duration counts back from now, and a time without a zone is local. Throws `BadRequestError`.
 */
export function parseLogTime(flag: string, text: string): string {
  if (text === "" || UNIX_TIME.test(text)) return text;
  const ms = DURATION.test(text) ? realClock.wall() - parseDurationMs(text) : parseDateTime(text);
  if (ms === undefined || Number.isNaN(ms))
    throw new BadRequestError(
      `invalid value ${JSON.stringify(text)} for --${flag}: use a duration such as 42m, or a time such as 2026-01-02T13:23:37Z`,
    );
  // The API reads 0 as "no limit", so the earliest time is one millisecond.
  return (Math.max(1, ms) / 1000).toFixed(3);
}

function parseDateTime(text: string): number | undefined {
  const [, date, hour = "00", minute = ":00", second = ":00", zone] = DATE_TIME.exec(text) ?? [];
  if (date === undefined) return undefined;
  const time = `${date}T${hour}${minute}${second}`;
  return zone === undefined ? parseLocalTime(time) : parseRfc3339Time(`${time}${zone}`);
}
