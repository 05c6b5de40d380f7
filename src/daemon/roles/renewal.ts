import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { RENEWAL_CHECK_INTERVAL_MS } from "./limits.ts";

export interface RenewalLoopOptions {
  readonly clock: Clock;
  readonly isNeeded: () => boolean;
  readonly renew: () => Promise<void>;
  /** Delay before the next attempt while a certificate is still needed. */
  readonly retryMs?: number;
  /** Called when a renewal fails with a different error than the previous attempt. */
  readonly onError: (message: string) => void;
}

/**
 * Renews a certificate whenever it is needed, until `signal` aborts. Retries operational errors.
 */
export async function runRenewalLoop(
  options: RenewalLoopOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, isNeeded, renew, retryMs = RENEWAL_CHECK_INTERVAL_MS, onError } = options;
  let lastError = "";
  while (!signal.aborted) {
    try {
      if (isNeeded()) await renew();
      lastError = "";
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.message !== lastError) onError(error.message);
      lastError = error.message;
    }
    await sleepUnlessAborted(clock, isNeeded() ? retryMs : RENEWAL_CHECK_INTERVAL_MS, signal);
  }
}
