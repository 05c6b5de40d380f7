import { getNextCronTime } from "../../lib/platform/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";

/** Returns a job's next run time in Unix milliseconds, or `undefined` if it never runs again. */
export function getNextRunTime(
  schedule: Parameters<typeof getNextCronTime>[0],
  after: number,
): number | undefined {
  try {
    return getNextCronTime(schedule, after);
  } catch (error) {
    // The API rejects invalid schedules. If one was stored anyway, the job does not run.
    if (error instanceof BadRequestError) return undefined;
    throw error;
  }
}
