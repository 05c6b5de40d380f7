import type { Clock } from "../lib/platform/index.ts";
import { planLook, planSliceMs } from "./limits.ts";

/** Keeps long work in short turns: `next` waits for a later turn of the event loop whenever this one has taken long enough. */
export class Slices {
  readonly #clock: Clock;
  #since: number;
  #steps = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** Goes through work that stops after each piece. */
  async through<T>(work: Generator<void, T>): Promise<T> {
    for (;;) {
      const step = work.next();
      if (step.done === true) return step.value;
      const turn = this.next();
      if (turn !== undefined) await turn;
    }
  }

  /** `undefined` while the work may go on in this turn. */
  next(): Promise<void> | undefined {
    this.#steps += 1;
    if (this.#steps % planLook !== 0 || this.#clock.now() - this.#since < planSliceMs) return undefined;
    return new Promise((resolve) =>
      this.#clock.soon(() => {
        this.#since = this.#clock.now();
        resolve();
      }),
    );
  }
}
