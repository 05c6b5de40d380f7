import { getNextCronTime } from "../../../../lib/platform/index.ts";
import { parseDurationMs } from "../../../../lib/util/duration.ts";

/** The lowest and highest value of each field, from the minute to the day of the week. */
const FIELD_RANGES = [
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 6],
] as const;
const STEPPED_TERM = /^(\*|\?|\w+)(?:-(\w+))?\/(\d+)$/;

export interface CronJobSchedule {
  readonly schedule: string;
  readonly timeZone?: string | undefined;
  /** The Unix time in milliseconds from which `@every` counts. */
  readonly origin: number;
}

/**
 * Returns the first time after `after` at which a CronJob is due, or `undefined` if there is none.
 * Throws if the schedule is invalid.
 */
export function getNextDueTime(
  { schedule, timeZone = "", origin }: CronJobSchedule,
  after: number,
): number | undefined {
  const [, interval] = /^@every (.+)$/.exec(schedule) ?? [];
  if (interval === undefined)
    return getNextCronTime({ expression: toCrontab(schedule), timeZone }, after);
  const intervalMs = Math.max(1, Math.floor(parseDurationMs(interval) / 1000)) * 1000;
  return origin + (Math.floor((after - origin) / intervalMs) + 1) * intervalMs;
}

/**
 * Rewrites a schedule in Kubernetes' dialect to one that means the same in crontab(5). In
 * Kubernetes, a step may exceed its range, and a day field with a step is not a wildcard.
 */
function toCrontab(schedule: string): string {
  if (schedule === "@midnight") return "@daily";
  const fields = schedule.trim().split(/\s+/);
  if (fields.length !== FIELD_RANGES.length) return schedule;
  return FIELD_RANGES.map((range, at) => {
    const terms = (fields[at] ?? "").split(",");
    const isWildcard = terms.some((term) => /^[*?](\/1)?$/.test(term));
    return isWildcard ? "*" : terms.map((term) => toExplicitRange(term, range)).join(",");
  }).join(" ");
}

function toExplicitRange(term: string, [min, max]: readonly [number, number]): string {
  const [, from, to = max, step] = STEPPED_TERM.exec(term) ?? [];
  if (from === undefined || Number(from) > max) return term;
  const start = from === "*" || from === "?" ? min : from;
  return Number(step) > max - min ? String(start) : `${start}-${to}/${step}`;
}
