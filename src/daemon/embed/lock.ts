import {
  acquireLock,
  type Client,
  loadClock,
  warnOfUnknownFields,
} from "../../api/client/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";

export interface LockOptions {
  /** Cancels the wait for the lock. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * Value stored in the key while the lock is held, such as the leader's address. Not supported
   * with `limit`.
   */
  readonly value?: string;
  /**
   * Maximum number of concurrent holders. Defaults to 1. With a higher limit, the key is the prefix
   * of a semaphore.
   */
  readonly limit?: number;
  /** Session name, as listed by `/v1/session/list`. */
  readonly name?: string;
}

/** A held lock. Disposing of it releases the lock. */
export interface Lock extends AsyncDisposable {
  readonly key: string;
  /** ID of the session that holds the lock. `check-session` accepts it unless `limit` is above 1. */
  readonly session: string;
  /**
   * Aborted if the lock is lost, or if the agent has not confirmed it for 14 seconds (in an
   * election, almost `ttlMs`). The protected work must then stop. Not aborted on a normal release.
   */
  readonly lost: AbortSignal;
}

/** Acquires the lock, waiting if necessary. */
export async function lockKey(
  client: Client,
  key: string,
  lockOptions: LockOptions,
  ttlMs?: number,
): Promise<Lock> {
  warnOfUnknownFields("A lock or election", lockOptions, ["signal", "value", "limit", "name"]);
  // A dependent signal avoids Node's warning about listeners when many locks share one.
  const signal = lockOptions.signal && AbortSignal.any([lockOptions.signal]);
  const { value = "", name = `Lock of ${key}` } = lockOptions;
  const limit = Number(lockOptions.limit ?? 1);
  if (!Number.isInteger(limit) || limit < 1)
    throw new KvorumError(
      "bad-request",
      `The limit must be a positive integer, not ${lockOptions.limit}`,
    );
  const environment = { clock: await loadClock(), transport: client };
  return acquireLock(environment, { key, name, limit, value, ttlMs, signal });
}
