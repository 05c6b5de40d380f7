import { type GossipService, getFreeTagBytes } from "../../../cluster/gossip/index.ts";
import {
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { encodeJobsTag, OVERDUE_JOBS_TAG } from "../../../model/index.ts";
import type { FaultTagLimiter } from "../membership/fault-tag-limiter.ts";

const REPORT_INTERVAL_MS = 10_000;
/** Every change of a tag reaches all agents, so a mere change of an error's text waits this long. */
const ERROR_UPDATE_INTERVAL_MS = 60_000;
/** Leaves room for the tags that the agent may set later. */
const RESERVED_TAG_BYTES = 80;

/** Reports a client's overdue jobs in a gossip tag, which needs neither a token nor a leader. */
export function reportOverdueJobs(
  lan: Pick<GossipService, "stopped" | "localMember" | "setTags">,
  { clock, jobs, log }: Pick<Platform, "clock" | "jobs" | "log">,
  limiter: FaultTagLimiter,
): Disposable {
  let reported = { faults: "", at: 0 };
  const report = (): void => {
    if (lan.stopped) return;
    const overdue = jobs.listOverdue();
    const tags = new Map(lan.localMember().tags);
    const previous = tags.get(OVERDUE_JOBS_TAG);
    const faults = overdue.map(({ name, fault }) => `${name} ${fault.kind}`).join();
    const isRecent = clock.now() - reported.at < ERROR_UPDATE_INTERVAL_MS;
    if (previous !== undefined && faults === reported.faults && isRecent) return;
    tags.delete(OVERDUE_JOBS_TAG);
    if (limiter.shouldReport(OVERDUE_JOBS_TAG, overdue.length > 0)) {
      const maxBytes = getFreeTagBytes(tags) - RESERVED_TAG_BYTES;
      tags.set(OVERDUE_JOBS_TAG, encodeJobsTag(overdue, maxBytes));
    }
    if (tags.get(OVERDUE_JOBS_TAG) === previous) return;
    lan.setTags(tags);
    reported = { faults, at: clock.now() };
  };
  const pauseMs = (): number => getDelayUntilNextPeriodMs(clock.now(), REPORT_INTERVAL_MS);
  const failed = (error: unknown): void =>
    log.logger.warn("Failed to report overdue jobs", { error });
  const task = new RecurringTask({ clock, run: report, pauseMs, failed });
  task.next(pauseMs());
  return task;
}
