import { CancelledError } from "./errors.ts";

/**
 * Waits for a promise. Rejects with `CancelledError` if `signal` aborts first, without canceling
 * the underlying operation.
 */
export function raceWithAbortSignal<T>(result: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new CancelledError());
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    result.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
