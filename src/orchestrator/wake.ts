import type { Clock } from "../lib/platform/index.ts";

/** What a loop sleeps on: it goes on when it is called, when a time has come, or when it has to end. */
export class Wake {
  readonly #clock: Clock;
  #called = false;
  #resume: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Remembered until the next sleep when nobody sleeps. */
  readonly call = (): void => {
    this.#called = true;
    this.#resume?.();
  };

  /** Ends at once when it was called since the last sleep. */
  async sleep(ms: number): Promise<void> {
    if (!this.#called) {
      await new Promise<void>((resolve) => {
        const timer = ms === Number.POSITIVE_INFINITY ? undefined : this.#clock.after(Math.max(0, ms), resolve);
        this.#resume = () => {
          timer?.[Symbol.dispose]();
          resolve();
        };
      });
      this.#resume = undefined;
    }
    this.#called = false;
  }
}
