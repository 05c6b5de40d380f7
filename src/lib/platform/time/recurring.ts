import { crashOnBug } from "../../util/assert.ts";
import type { Clock } from "../interfaces.ts";
import type { Job } from "./jobs.ts";

/** Maximum time by which a timer may fire ahead of its deadline. */
const EARLY_MS = 2;

export interface RecurringTaskOptions {
  readonly clock: Pick<Clock, "after">;
  /** Records the outcome of each run. The task disposes of it. */
  readonly job?: Job;
  readonly run: () => Promise<void> | void;
  /** Returns the delay between the end of one run and the start of the next. */
  readonly pauseMs: () => number;
  /** Called when a run fails. The next run is still scheduled. */
  readonly failed: (error: unknown) => void;
}

/**
 * Runs a task repeatedly, one run at a time, from the first call to `next` until disposed. A
 * `BugError` stops the process.
 */
export class RecurringTask implements Disposable {
  readonly #options: RecurringTaskOptions;
  #timer: Disposable | undefined;
  #running = false;
  #stopped = false;
  /** Delay that was requested during the current run. Overrides `pauseMs` once. */
  #nextMs: number | undefined;

  constructor(options: RecurringTaskOptions) {
    this.#options = options;
  }

  /**
   * Schedules the next run to start after `ms` milliseconds. If a run is in progress, the delay
   * starts when that run ends.
   */
  next(ms: number): void {
    if (this.#stopped) return;
    if (this.#running) {
      this.#nextMs = ms;
      return;
    }
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#options.clock.after(ms, () => void this.#run());
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#options.job?.[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }

  /**
   * Runs the task once. No caller awaits this method, so an exception from the `failed` or
   * `pauseMs` callback becomes an unhandled rejection and stops the process.
   */
  async #run(): Promise<void> {
    this.#running = true;
    this.#nextMs = undefined;
    const { job, run } = this.#options;
    try {
      await (job === undefined ? run() : job.run(run));
    } catch (error) {
      crashOnBug(error);
      if (!this.#stopped) this.#options.failed(error);
    }
    this.#running = false;
    this.next(this.#nextMs ?? this.#options.pauseMs());
  }
}

/**
 * Returns the milliseconds until the next multiple of `periodMs`. Aligning periodic tasks lets them
 * share one wakeup, which matters because waking an idle process costs more than running the tasks.
 */
export function getDelayUntilNextPeriodMs(nowMs: number, periodMs: number): number {
  return Math.ceil((Math.floor((nowMs + EARLY_MS) / periodMs) + 1) * periodMs - nowMs);
}
