import { KvorumError } from "../../../lib/util/errors.ts";
import { StatusError } from "../errors.ts";
import type { Indexed, KvReadOptions } from "../kv.ts";
import { sleepUnlessAborted } from "../sleep.ts";

/** A distributed lock with a limited number of holders: a mutex or a semaphore. */
export interface DistributedLock {
  /**
   * Waits until the lock is acquired. Returns false if `signal` is aborted first. Throws
   * `LockConflictError` or a client error.
   */
  acquire(signal: AbortSignal): Promise<boolean>;
  /** Resolves when the lock is lost or `signal` is aborted. */
  lost(signal: AbortSignal): Promise<void>;
  release(): Promise<void>;
  /** Deletes the lock's key from the store. Returns false if the lock is still in use. */
  cleanup(): Promise<boolean>;
}

/**
 * The stored key is incompatible with this lock, so retrying cannot help. The message starts
 * as Consul's does.
 */
export class LockConflictError extends KvorumError {
  override readonly name = "LockConflictError";
  constructor(message: string) {
    super("conflict", message);
  }
}

/** Maximum wait time of one blocking query. */
export const LOCK_QUERY_WAIT_TIME = "15s";
/** Retry interval while a lock-delay is in effect. Matches Consul's client. */
export const LOCK_RETRY_MS = 5_000;
const MONITOR_RETRY_MS = 1_000;

/**
 * Repeats a blocking query until `holds` returns false or `signal` is aborted. Tolerates up to
 * `retries` consecutive 5xx or transport errors. Any other error ends the watch without rejecting.
 */
export async function watchWhile<T>(
  query: (options: KvReadOptions) => Promise<Indexed<T>>,
  {
    holds,
    retries,
    signal,
  }: {
    readonly holds: (value: T) => boolean;
    readonly retries: number;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  let index: string | undefined;
  let retriesLeft = retries;
  while (!signal.aborted) {
    try {
      const result = await query({
        signal,
        consistent: true,
        wait: LOCK_QUERY_WAIT_TIME,
        ...(index === undefined ? {} : { index }),
      });
      if (!holds(result.value)) return;
      index = result.index;
      retriesLeft = retries;
    } catch (error) {
      if (signal.aborted || !(error instanceof KvorumError)) return;
      const isTransient = !(error instanceof StatusError) || error.status >= 500;
      if (!isTransient || retriesLeft <= 0) return;
      retriesLeft -= 1;
      index = undefined;
      await sleepUnlessAborted(MONITOR_RETRY_MS, signal);
    }
  }
}
