import { getCurrentActivity, markActivity } from "../../util/activity.ts";
import { CancelledError } from "../../util/errors.ts";
import { memoizeByObject } from "../../util/memoize.ts";
import type { PageStream } from "../../util/page-stream.ts";
import type { Clock } from "../interfaces.ts";
import { LIST_BUDGET_MS } from "../limits.ts";
import { TickBudget, waitForTimeSlice } from "./time-slicer.ts";

/**
 * Returns the budget for reading, encoding and decoding lists that are too small to be streamed.
 * Each takes a few milliseconds, but hundreds can arrive in one tick. Unlike long work, they never
 * pause for writes or for garbage collection, because service discovery depends on them.
 */
export const getListBudget = memoizeByObject(
  (clock: Clock): TickBudget => new TickBudget(clock, LIST_BUDGET_MS),
);

type SchedulerClock = Pick<Clock, "now" | "soon" | "after">;

/**
 * Runs a few milliseconds of work in a later event-loop turn, within the time slice that all long
 * work shares. Resolves with the result of `step`.
 */
export function runPageStep<T>(clock: SchedulerClock, step: () => T): Promise<T> {
  return waitForTimeSlice(clock).then(step);
}

/** Runs a generator to completion, with one `runPageStep` for each of its steps. */
export async function runPageSteps<T>(
  clock: SchedulerClock,
  work: Iterator<unknown, T>,
): Promise<T> {
  for (;;) {
    const step = await runPageStep(clock, () => work.next());
    if (step.done === true) return step.value;
  }
}

/** Like `runPageSteps`, but the first step runs at once, so that short work needs no promise. */
export function startPageSteps<T>(
  clock: SchedulerClock,
  work: Iterator<unknown, T>,
): T | Promise<T> {
  const first = work.next();
  return first.done === true ? first.value : runPageSteps(clock, work);
}

/**
 * Turns an iterable into a stream, with one `runPageStep` for each of its steps. A step that has no
 * page yet yields `undefined`.
 */
export function streamPages<Page>(
  clock: SchedulerClock,
  steps: Iterable<Page | undefined>,
): PageStream<Page> {
  let iterator: Iterator<Page | undefined> | undefined = steps[Symbol.iterator]();
  const advance = (): IteratorResult<Page | undefined> => {
    if (iterator === undefined) throw new CancelledError();
    return iterator.next();
  };
  return {
    async next() {
      for (;;) {
        const step = await runPageStep(clock, advance);
        if (step.done === true) return undefined;
        if (step.value !== undefined) return step.value;
      }
    },
    [Symbol.dispose]() {
      iterator?.return?.();
      iterator = undefined;
    },
  };
}

/** Runs `step` in a later tick in which the list budget has time, and resolves with its result. */
export async function deferListStep<T>(clock: Clock, step: () => T | Promise<T>): Promise<T> {
  const { kind, name } = getCurrentActivity();
  await new Promise<void>((resolve) => getListBudget(clock).defer(resolve));
  markActivity(kind, name);
  return step();
}
