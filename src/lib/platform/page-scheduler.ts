import { CancelledError } from "../util/errors.ts";
import type { PageStream } from "../util/page-stream.ts";
import type { Clock } from "./interfaces.ts";
import { MAX_PAGE_STEPS_PER_TURN, TIME_SLICE_MS } from "./limits.ts";

type SchedulerClock = Pick<Clock, "now" | "soon">;

/**
 * Runs the steps of all streams in arrival order, for one time slice per event-loop turn. With a
 * slice per stream, a hundred streams would delay Raft by a hundred slices. A stream queues one step
 * at a time, so the number of streams bounds the queue.
 */
class PageScheduler {
  readonly #clock: SchedulerClock;
  readonly #steps: (() => void)[] = [];

  constructor(clock: SchedulerClock) {
    this.#clock = clock;
  }

  add(step: () => void): void {
    if (this.#steps.push(step) === 1) this.#clock.soon(this.#runSlice);
  }

  readonly #runSlice = (): void => {
    const startedAt = this.#clock.now();
    let count = 0;
    do this.#steps[count++]?.();
    while (
      count < Math.min(this.#steps.length, MAX_PAGE_STEPS_PER_TURN) &&
      this.#clock.now() - startedAt < TIME_SLICE_MS
    );
    this.#steps.splice(0, count);
    if (this.#steps.length > 0) this.#clock.soon(this.#runSlice);
  };
}

const schedulers = new WeakMap<SchedulerClock, PageScheduler>();

/**
 * Runs a few milliseconds of work in a later event-loop turn, within the time slice that all
 * streams share. Resolves with the result of `step`.
 */
export function runPageStep<T>(clock: SchedulerClock, step: () => T): Promise<T> {
  const scheduler = schedulers.get(clock) ?? new PageScheduler(clock);
  schedulers.set(clock, scheduler);
  return new Promise((resolve, reject) =>
    scheduler.add(() => {
      try {
        resolve(step());
      } catch (error) {
        reject(error);
      }
    }),
  );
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
