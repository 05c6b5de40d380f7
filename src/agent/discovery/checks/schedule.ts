import { Recurring } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { Slots } from "../../../lib/util/slots.ts";
import { CHECK_INTERVAL_MIN_MS } from "../limits.ts";
import { Thresholds } from "./thresholds.ts";
import type { CheckDependencies, CheckJob, CheckRunner, Finding } from "./types.ts";

/** One run of a check. The signal is of this run alone: it is given when the check is stopped, and whatever the run has started ends then. */
export type CheckRun = (signal: AbortSignal) => Promise<Finding>;

/**
 * Runs a check again and again: first after a part of its interval at random, so that thousands that were registered together spread, then an
 * interval after each run has ended. What cannot be run is critical, and says why.
 */
export function repeat(job: CheckJob, dependencies: CheckDependencies, how: { readonly slots: Slots; readonly run: CheckRun }): CheckRunner {
  const intervalMs = Math.max(CHECK_INTERVAL_MIN_MS, job.definition.intervalMs);
  const thresholds = new Thresholds(job.definition);
  const inSlot = how.slots.owner();
  let stopped = false;
  let running: AbortController | undefined;

  const once = async (): Promise<void> => {
    const finding = await inSlot(async () => {
      if (stopped) return undefined;
      running = new AbortController();
      return found(how.run, running.signal);
    });
    if (finding === undefined || stopped) return;
    if (thresholds.passes(finding)) job.report(finding);
    else dependencies.logger.debug("Check has not reached its threshold yet", { check: job.id, found: finding.status });
  };
  const runs = new Recurring({
    clock: dependencies.clock,
    run: once,
    pauseMs: () => intervalMs,
    failed: (error) => dependencies.logger.error("Check failed to run", { check: job.id, error: messageOf(error) }),
  });
  runs.next(dependencies.random.int(Math.max(1, Math.trunc(intervalMs))));
  return {
    [Symbol.dispose]() {
      stopped = true;
      runs[Symbol.dispose]();
      running?.abort();
    },
  };
}

async function found(run: CheckRun, signal: AbortSignal): Promise<Finding> {
  try {
    return await run(signal);
  } catch (error) {
    passBugs(error);
    return { status: "critical", output: messageOf(error) };
  }
}
