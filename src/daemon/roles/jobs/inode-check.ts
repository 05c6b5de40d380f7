import {
  getDelayUntilNextPeriodMs,
  isShortOfInodes,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";

const CHECK_INTERVAL_MS = 10_000;

/** Reports `disk-low` while the data directory's file system has few free inodes. */
export function startInodeCheck(
  { clock, files, jobs, log }: Pick<Platform, "clock" | "files" | "jobs" | "log">,
  directory: string,
  scope: Scope,
): void {
  // The measurements are not runs of the job, because one that hangs shows no shortage.
  const spec = { name: "inode check", problem: "disk-low", graceMs: 0, isPassive: true };
  const job = scope.use(jobs.add(spec));
  const run = async (): Promise<void> => {
    const space = await files.space(directory);
    if (space === undefined || !isShortOfInodes(space)) return job.recordSuccess();
    job.recordFailure("the data directory is short of inodes (see df -i). Delete unused files");
  };
  const task = new RecurringTask({
    clock,
    run,
    pauseMs: () => getDelayUntilNextPeriodMs(clock.now(), CHECK_INTERVAL_MS),
    failed: (error) => log.logger.warn("Failed to count the free inodes", { error }),
  });
  scope.use(task).next(0);
}
