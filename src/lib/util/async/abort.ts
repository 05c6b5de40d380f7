import { CancelledError } from "../errors.ts";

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

/** Returns a controller that also aborts with `parent`, and when it is disposed. */
export function createChildAbortController(parent: AbortSignal): AbortController & Disposable {
  const controller = new AbortController();
  const abort = (): void => {
    parent.removeEventListener("abort", abort);
    controller.abort(parent.reason);
  };
  if (parent.aborted) abort();
  else parent.addEventListener("abort", abort);
  return Object.assign(controller, { [Symbol.dispose]: abort });
}

/**
 * Resolves when `signal` aborts, or immediately if it is already aborted. The listener is removed
 * only on abort, so use this function only with short-lived signals.
 */
export function waitForAbort(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

/** Calls `run` when `signal` aborts, or at once if it already has. */
export function onAbort(signal: AbortSignal, run: () => void): void {
  if (signal.aborted) run();
  else signal.addEventListener("abort", run, { once: true });
}

const sourceSignals = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/**
 * Like `AbortSignal.any`, but skips absent signals, and keeps the others alive as long as the
 * result. Node 20 otherwise garbage-collects an `AbortSignal.timeout`, which then never fires.
 */
export function combineSignals(
  ...signals: readonly (AbortSignal | null | undefined)[]
): AbortSignal {
  const sources = signals.flatMap((signal) => signal || []);
  const combined = AbortSignal.any(sources);
  sourceSignals.set(combined, sources);
  return combined;
}
