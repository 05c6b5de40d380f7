import { StatusError, sleepUnlessAborted, TransportError } from "../../api/client/index.ts";

export const RETRY_DELAY_MS = 1_000;

/** Reports whether a request failed because the agent or the servers are unavailable for now. */
export function isTransient(error: unknown): boolean {
  if (error instanceof StatusError) return error.status === 429 || error.status >= 500;
  return error instanceof TransportError;
}

/** Waits before the next attempt, or until `signal` is aborted. */
export function waitToRetry(signal: AbortSignal | undefined): Promise<void> {
  return sleepUnlessAborted(RETRY_DELAY_MS, signal);
}
