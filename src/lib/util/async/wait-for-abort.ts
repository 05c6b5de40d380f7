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
