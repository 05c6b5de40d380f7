import { Cron } from "croner";
import { BadRequestError, getErrorMessage } from "../../util/errors.ts";

interface CronSchedule {
  /** Five fields, six with seconds, or a name such as `@daily`. */
  readonly expression: string;
  /** An IANA time zone such as `Europe/Paris`, or empty for UTC. */
  readonly timeZone: string;
}

/**
 * Returns the next scheduled time after `after` in Unix milliseconds, or `undefined` if there is
 * none. Throws `BadRequestError` for an invalid schedule.
 */
export function getNextCronTime(
  { expression, timeZone }: CronSchedule,
  after: number,
): number | undefined {
  try {
    // `sloppyRanges` accepts a step without a range, such as `0/15`, as Kubernetes does.
    const options = {
      timezone: timeZone === "" ? "UTC" : timeZone,
      paused: true,
      sloppyRanges: true,
      domAndDow: hasWildcardDay(expression),
    };
    return new Cron(expression, options).nextRun(new Date(after))?.getTime();
  } catch (error) {
    const zone = timeZone === "" ? "" : ` in time zone "${timeZone}"`;
    throw new BadRequestError(
      `Cannot read schedule "${expression}"${zone}: ${getErrorMessage(error)}`,
    );
  }
}

/**
 * Reports whether the day-of-month or day-of-week field starts with `*`. If so, crontab(5) requires
 * both fields to match. Otherwise, a match in either field is enough.
 */
function hasWildcardDay(expression: string): boolean {
  const fields = expression.trim().split(/\s+/);
  const [, , dayOfMonth = "", , dayOfWeek = ""] = fields.length > 5 ? fields.slice(1) : fields;
  return dayOfMonth.startsWith("*") || dayOfWeek.startsWith("*");
}
