import { nextCronTime } from "../lib/platform/index.ts";
import { BadRequestError } from "../lib/util/errors.ts";

/** When a job runs next, milliseconds since 1970; `undefined`: never again. */
export function nextRunOf(schedule: Parameters<typeof nextCronTime>[0], after: number): number | undefined {
  try {
    return nextCronTime(schedule, after);
  } catch (error) {
    // The API refuses such a schedule; a job with one that came in otherwise does not run.
    if (error instanceof BadRequestError) return undefined;
    throw error;
  }
}
