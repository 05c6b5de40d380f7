import {
  acquireLock,
  type Client,
  LockBusyError,
  loadClock,
  rejectUnknownFields,
  requireName,
} from "../api/client/index.ts";
import { combineSignals } from "../lib/util/async/abort.ts";
import { BadRequestError, KvorumError } from "../lib/util/errors.ts";

/** Leaves a lease of two seconds after the safety margin. */
const MIN_TTL_MS = 3_000;
/** The longest lock delay that the servers apply. */
const MAX_TTL_MS = 60_000;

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
  /**
   * The time within which a crashed or paused holder is replaced, from 3 to 60 seconds. Without it,
   * that takes up to 47 seconds. A shorter TTL also shortens the outages that a holder survives.
   */
  readonly ttlMs?: number | undefined;
}

/** A held lock. Disposing of it releases the lock. */
export interface Lock extends AsyncDisposable {
  readonly key: string;
  /** ID of the session that holds the lock. `check-session` accepts it unless `limit` is above 1. */
  readonly session: string;
  /**
   * Aborted if the lock is lost, or if the agent has not confirmed it for 14 seconds (with
   * `ttlMs`, almost that time). The protected work must then stop. Not aborted on a normal release.
   */
  readonly lost: AbortSignal;
}

/** A held lock with its fencing token. */
export interface FencedLock extends Lock {
  /**
   * A number that is higher than that of every previous holder. Send it with each write to another
   * system, which can then refuse a holder that was paused and has been replaced.
   */
  readonly fencingToken: number;
}

/** Acquires the lock if it is free, and otherwise returns `undefined`. */
export async function tryLockKey(
  client: Client,
  key: string,
  options: LockOptions,
): Promise<FencedLock | undefined> {
  try {
    return await lockKey(client, key, options, { waits: false });
  } catch (error) {
    if (error instanceof LockBusyError) return undefined;
    throw error;
  }
}

/** Acquires the lock, waiting if necessary. */
export async function lockKey(
  client: Client,
  key: string,
  lockOptions: LockOptions,
  mode: { readonly waits?: boolean } = {},
): Promise<FencedLock> {
  rejectUnknownFields("A lock or election", lockOptions, [
    "signal",
    "value",
    "limit",
    "name",
    "ttlMs",
  ]);
  requireName("key", key);
  // A dependent signal avoids Node's warning about listeners when many locks share one.
  const signal = lockOptions.signal && combineSignals(lockOptions.signal);
  const { value = "", name = `Lock of ${key}`, ttlMs } = lockOptions;
  if (ttlMs !== undefined && !(ttlMs >= MIN_TTL_MS && ttlMs <= MAX_TTL_MS))
    throw new BadRequestError(`ttlMs must be from ${MIN_TTL_MS} to ${MAX_TTL_MS}, not ${ttlMs}`);
  const limit = Number(lockOptions.limit ?? 1);
  if (!Number.isInteger(limit) || limit < 1)
    throw new KvorumError(
      "bad-request",
      `The limit must be a positive integer, not ${lockOptions.limit}`,
    );
  const environment = { clock: await loadClock(), transport: client };
  return acquireLock(environment, { key, name, limit, value, ttlMs, signal, ...mode });
}
