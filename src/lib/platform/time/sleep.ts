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
