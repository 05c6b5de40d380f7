import { sleepUnlessAborted } from "../client/index.ts";

export const RETRY_DELAY_MS = 1_000;

/** Waits before the next attempt, or until `signal` is aborted. */
export function waitToRetry(signal: AbortSignal | undefined): Promise<void> {
  return sleepUnlessAborted(RETRY_DELAY_MS, signal);
}
