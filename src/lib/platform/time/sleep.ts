import type { Clock } from "../interfaces.ts";

/** Resolves after `ms`, or as soon as `signal` aborts. */
export function sleepUnlessAborted(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer[Symbol.dispose]();
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = clock.after(ms, done);
    if (signal?.aborted === true) done();
    else signal?.addEventListener("abort", done);
  });
}

/** Waits for `result`, or resolves with `undefined` after `ms`. The operation is not canceled. */
export function waitAtMost<T>(
  clock: Clock,
  ms: number,
  result: T | Promise<T>,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, () => resolve(undefined));
    const settled = Promise.resolve(result).then(resolve, reject);
    void settled.then(() => timer[Symbol.dispose]());
  });
}

/** An interruptible sleep for a control loop. */
export class InterruptibleSleeper {
  readonly #clock: Clock;
  #called = false;
  #resume: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Interrupts the current `sleep` call. If no call is in progress, the next call returns
   * immediately.
   */
  readonly call = (): void => {
    this.#called = true;
    this.#resume?.();
  };

  /**
   * Sleeps until woken, until `ms` have passed or until `signal` aborts. Returns immediately if a
   * wake-up is pending.
   */
  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (!this.#called && signal?.aborted !== true) {
      signal?.addEventListener("abort", this.call);
      await new Promise<void>((resolve) => {
        const timer =
          ms === Number.POSITIVE_INFINITY ? undefined : this.#clock.after(Math.max(0, ms), resolve);
        this.#resume = () => {
          timer?.[Symbol.dispose]();
          resolve();
        };
      });
      signal?.removeEventListener("abort", this.call);
      this.#resume = undefined;
    }
    this.#called = false;
  }
}
