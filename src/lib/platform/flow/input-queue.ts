import { getCurrentActivity, markActivity } from "../../util/activity.ts";
import { getSharedBudget, type TickBudget } from "../event-loop/time-slicer.ts";
import type { Clock } from "../interfaces.ts";
import {
  INPUT_PAUSE_FACTOR,
  LONG_INPUT_STEP_MS,
  MAX_INPUT_PAUSE_MS,
  TIME_SLICE_MS,
} from "../limits.ts";
import { realClock } from "../time/clock.ts";
import { FairQueue } from "./fair-queue.ts";

/**
 * Parses and merges request bodies one job at a time, in time slices, so that only one half-parsed
 * document is in memory. A step that cannot be split is followed by a pause in proportion to its
 * duration, so that a stream of expensive requests leaves most of the time to other work.
 */
export class InputQueue {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #budget: Pick<TickBudget, "defer"> | undefined;
  readonly #queue: FairQueue;

  /** With `budget`, the queue waits for its turn there after each full time slice. */
  constructor(clock: Pick<Clock, "now" | "after">, budget?: Pick<TickBudget, "defer">) {
    this.#budget = budget;
    this.#clock = clock;
    this.#queue = new FairQueue("parsing", clock);
  }

  /**
   * Runs a generator to completion. If the queue is idle, a job that is shorter than one time slice
   * runs at once and delays no other job. `bytes` is the size of the input that waits with it.
   */
  async run<T>(caller: string, work: Iterator<void, T>, bytes = 0): Promise<T> {
    const { kind, name } = getCurrentActivity();
    const turn = this.#queue.acquire({ caller, bytes });
    const hasWaited = turn instanceof Promise;
    const permit = hasWaited ? await turn : turn;
    const release = (): void => permit[Symbol.dispose]();
    markActivity(kind, name);
    const startedAt = this.#clock.now();
    let resumedAt = startedAt;
    try {
      for (;;) {
        const step = work.next();
        if (step.done === true) return step.value;
        if (this.#clock.now() - resumedAt < TIME_SLICE_MS) continue;
        await new Promise<void>((resume) => this.#pauseAfterTick(resumedAt, resume));
        markActivity(kind, name);
        resumedAt = this.#clock.now();
      }
    } finally {
      if (!hasWaited && this.#clock.now() - startedAt < TIME_SLICE_MS) release();
      else this.#pauseAfterTick(resumedAt, release);
    }
  }

  /** Runs a function that cannot be split as a job of one step. */
  call<T>(caller: string, step: () => T): Promise<T> {
    return this.run(caller, { next: () => ({ done: true, value: step() }) });
  }

  /** Measures in the next tick, so that the caller's use of a job's result is also counted. */
  #pauseAfterTick(startedAt: number, run: () => void): void {
    const budget = this.#clock.now() - startedAt < TIME_SLICE_MS ? undefined : this.#budget;
    const resume = budget === undefined ? run : () => budget.defer(run);
    this.#clock.after(0, () => {
      const elapsedMs = this.#clock.now() - startedAt;
      if (elapsedMs < LONG_INPUT_STEP_MS) resume();
      else this.#clock.after(Math.min(elapsedMs * INPUT_PAUSE_FACTOR, MAX_INPUT_PAUSE_MS), resume);
    });
  }
}

/** The queue that the workload APIs share. The store has its own, so that they cannot delay it. */
export const inputQueue = new InputQueue(realClock, getSharedBudget(realClock));
