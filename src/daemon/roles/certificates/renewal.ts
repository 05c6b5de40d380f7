import {
  type Clock,
  InterruptibleSleeper,
  type JobSupervisor,
  onClockJump,
} from "../../../lib/platform/index.ts";
import { Backoff } from "../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { CERTIFICATE_RENEWAL_RETRY_MS, RENEWAL_CHECK_INTERVAL_MS } from "../limits.ts";

export interface RenewalLoopOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly isNeeded: () => boolean;
  /** Renews the certificate. Resolves with false if no attempt is possible yet. */
  readonly renew: () => Promise<boolean>;
  /** Maximum delay between failed attempts. */
  readonly maxRetryMs?: number;
  /** Called when a renewal fails with a different error than the previous attempt. */
  readonly onError: (message: string) => void;
}

/**
 * Renews a certificate whenever it is needed, until `signal` aborts. Retries operational errors.
 * After a renewal it always waits for the full interval, because a node whose clock is wrong finds
 * every new certificate due.
 */
export async function runRenewalLoop(
  options: RenewalLoopOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, isNeeded, renew, maxRetryMs = RENEWAL_CHECK_INTERVAL_MS, onError } = options;
  const job = options.jobs.add({ name: "certificate renewal", signal });
  let lastError = "";
  const backoff = new Backoff(CERTIFICATE_RENEWAL_RETRY_MS, maxRetryMs);
  while (!signal.aborted) {
    let isDone = false;
    try {
      isDone = await job.run(() => !isNeeded() || renew());
      lastError = "";
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.message !== lastError) onError(error.message);
      lastError = error.message;
    }
    if (isDone) backoff.reset();
    const delayMs = isDone ? RENEWAL_CHECK_INTERVAL_MS : backoff.nextMs();
    await sleepUnlessClockJumps(clock, delayMs, signal);
  }
}

async function sleepUnlessClockJumps(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  const sleeper = new InterruptibleSleeper(clock);
  using _jumps = onClockJump(clock, sleeper.call);
  await sleeper.sleep(ms, signal);
}
