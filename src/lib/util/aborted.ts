/**
 * Resolves when `signal` aborts, or immediately if it already has. Use it only with short-lived
 * signals, because the listener is never removed otherwise.
 */
export function waitForAbort(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
