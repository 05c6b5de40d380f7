import { RecurringTask } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { ConcurrencyLimiter } from "../../../lib/util/async/concurrency-limiter.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/** Minimum check interval. Matches Consul. */
const CHECK_INTERVAL_MIN_MS = 1_000;

/**
 * One run of a check. The signal is specific to this run. It is aborted when the check stops, and
 * must cancel everything the run started.
 */
export type CheckFunction = (signal: AbortSignal) => Promise<CheckResult>;

/**
 * Runs a check at once, and then periodically. The first pause is a random fraction of the
 * interval, to spread out checks that were registered together. Later runs start one interval after
 * the previous run ends. A run that throws is reported as critical with the error message.
 */
export function schedulePeriodicCheck(
  job: CheckJob,
  dependencies: CheckDependencies,
  options: { readonly slots: ConcurrencyLimiter; readonly run: CheckFunction },
): CheckRunner {
  const intervalMs = Math.max(CHECK_INTERVAL_MIN_MS, job.definition.intervalMs);
  const thresholds = new CheckThresholds(job.definition);
  const inSlot = options.slots.owner();
  let stopped = false;
  let running: AbortController | undefined;

  const runOnce = async (): Promise<void> => {
    await dependencies.listening;
    const result = await inSlot(async () => {
      if (stopped) return undefined;
      running = new AbortController();
      return runAndCatch(options.run, running.signal);
    });
    if (result === undefined || stopped) return;
    if (thresholds.shouldReport(result)) job.report(result);
    else if (thresholds.shouldWarn) job.report({ ...result, status: "warning" });
    else
      dependencies.logger.debug("Check has not reached its threshold yet", {
        check: job.id,
        found: result.status,
      });
  };
  const jitterMs = dependencies.random.int(Math.trunc(intervalMs));
  const firstDelayMs = job.isRenewal ? undefined : dependencies.firstRuns.reserve(intervalMs);
  let nextPauseMs = firstDelayMs === undefined ? intervalMs : intervalMs - jitterMs;
  const runs = new RecurringTask({
    clock: dependencies.clock,
    run: runOnce,
    pauseMs: () => {
      const pauseMs = nextPauseMs;
      nextPauseMs = intervalMs;
      return pauseMs;
    },
    failed: (error) => dependencies.logger.error("Check failed to run", { check: job.id, error }),
  });
  runs.next(firstDelayMs ?? jitterMs);
  return {
    [Symbol.dispose]() {
      stopped = true;
      runs[Symbol.dispose]();
      running?.abort();
    },
  };
}

async function runAndCatch(run: CheckFunction, signal: AbortSignal): Promise<CheckResult> {
  try {
    return await run(signal);
  } catch (error) {
    crashOnBug(error);
    return { status: "critical", output: getErrorMessage(error) };
  }
}

/**
 * Suppresses a check result until it has occurred `success_before_passing` or
 * `failures_before_critical` times in a row. Warnings count as successes, as in Consul. A threshold
 * of 0 or 1 reports the first result.
 */
export class CheckThresholds {
  readonly #successes: number;
  readonly #failures: number;
  readonly #warnAfter: number;
  #consecutive = 0;
  #kind: "success" | "failure" | undefined;

  constructor(limits: {
    readonly successBeforePassing: number;
    readonly failuresBeforeCritical: number;
    readonly failuresBeforeWarning?: number;
  }) {
    this.#warnAfter = limits.failuresBeforeWarning ?? 0;
    this.#successes = limits.successBeforePassing;
    this.#failures = limits.failuresBeforeCritical;
  }

  /** Whether the number of consecutive failures has reached `failures_before_warning`. */
  get shouldWarn(): boolean {
    return this.#kind === "failure" && this.#warnAfter > 0 && this.#consecutive >= this.#warnAfter;
  }

  /** Records a result and returns whether it should be reported. */
  shouldReport({ status }: Pick<CheckResult, "status">): boolean {
    const kind = status === "critical" ? "failure" : "success";
    this.#consecutive = kind === this.#kind ? this.#consecutive + 1 : 1;
    this.#kind = kind;
    return this.#consecutive >= (kind === "failure" ? this.#failures : this.#successes);
  }
}
