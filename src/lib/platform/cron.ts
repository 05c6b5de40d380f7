import { Cron } from "croner";
import { BadRequestError, messageOf } from "../util/errors.ts";

interface CronSchedule {
  /** Five fields, six with seconds, or a name such as `@daily`. */
  readonly expression: string;
  /** Such as `Europe/Paris`; empty: UTC. */
  readonly timeZone: string;
}

/** The first time after another at which a schedule is due, milliseconds since 1970; `undefined`: never again. Throws `BadRequestError` for one that cannot be read. */
export function nextCronTime({ expression, timeZone }: CronSchedule, after: number): number | undefined {
  try {
    // `sloppyRanges` accepts a step without a range, such as `0/15`, as Kubernetes does.
    const options = { timezone: timeZone === "" ? "UTC" : timeZone, paused: true, sloppyRanges: true, domAndDow: hasWildcardDay(expression) };
    return new Cron(expression, options).nextRun(new Date(after))?.getTime();
  } catch (error) {
    const zone = timeZone === "" ? "" : ` in time zone "${timeZone}"`;
    throw new BadRequestError(`Cannot read schedule "${expression}"${zone}: ${messageOf(error)}`);
  }
}

/** In crontab(5), both day fields must match if either starts with `*`; otherwise one suffices. */
function hasWildcardDay(expression: string): boolean {
  const fields = expression.trim().split(/\s+/);
  const [, , dayOfMonth = "", , dayOfWeek = ""] = fields.length > 5 ? fields.slice(1) : fields;
  return dayOfMonth.startsWith("*") || dayOfWeek.startsWith("*");
}
