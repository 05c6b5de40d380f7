import type { Clock } from "./interfaces.ts";
import { STEPS_PER_DEADLINE_CHECK, TIME_SLICE_MS } from "./limits.ts";

/** Splits long-running work into time slices, yielding to the event loop between them. */
export class TimeSlicer {
  readonly #clock: Pick<Clock, "now" | "soon">;
  #since: number;
  #steps = 0;

  constructor(clock: Pick<Clock, "now" | "soon">) {
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** Runs a generator to completion, yielding to the event loop between steps as needed. */
  async drive<T>(work: Generator<void, T>): Promise<T> {
    for (;;) {
      const step = work.next();
      if (step.done === true) return step.value;
      const tick = this.next();
      if (tick !== undefined) await tick;
    }
  }

  /** Returns a promise to await if the time slice is used up, or `undefined` to continue. */
  next(): Promise<void> | undefined {
    this.#steps += 1;
    if (
      this.#steps % STEPS_PER_DEADLINE_CHECK !== 0 ||
      this.#clock.now() - this.#since < TIME_SLICE_MS
    )
      return undefined;
    return new Promise((resolve) =>
      this.#clock.soon(() => {
        this.#since = this.#clock.now();
        resolve();
      }),
    );
  }
}
