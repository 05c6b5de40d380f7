import {
  type Client,
  type DistributedLock,
  KvClient,
  Mutex,
  RenewingSession,
  Semaphore,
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
   * Aborted if the lock is lost, or if the agent has not confirmed it for 15 seconds. The protected
   * work must then stop. Not aborted on a normal release.
   */
  readonly lost: AbortSignal;
}

/**
 * Number of consecutive 5xx errors, one second apart, to tolerate while holding a lock. This covers
 * a leader election.
 */
const MONITOR_RETRIES = 3;

/** Acquires the lock, waiting if necessary. */
export async function acquireLock(
  client: Client,
  key: string,
  lockOptions: LockOptions = {},
): Promise<Lock> {
  warnOfUnknownFields("A lock or election", lockOptions, ["signal", "value", "limit", "name"]);
  const { signal, value = "", name = `Lock of ${key}` } = lockOptions;
  const limit = Number(lockOptions.limit ?? 1);
  if (!Number.isInteger(limit) || limit < 1)
    throw new KvorumError(
      "bad-request",
      `The limit must be a positive integer, not ${lockOptions.limit}`,
    );
  for (;;) {
    signal?.throwIfAborted();
    const session = await RenewingSession.create(
      client,
      // A semaphore has no lock delay, so a failed node check would free the slot before the holder
      // can notice. Its session therefore depends only on the TTL.
      limit === 1 ? { name, behavior: "release" } : { name, behavior: "delete", checks: [] },
      { signal, expiresLocally: true },
    ).catch((error: unknown) => {
      signal?.throwIfAborted();
      throw error;
    });
    try {
      // If the agent hangs, the session is lost, which then ends the requests.
      const kv = new KvClient(client, session.lost);
      const options = { kv, session, retries: MONITOR_RETRIES, value };
      const holder = limit === 1 ? new Mutex(key, options) : new Semaphore(key, limit, options);
      const canceled = AbortSignal.any([session.lost, ...(signal === undefined ? [] : [signal])]);
      if (await holder.acquire(canceled)) {
        if (!canceled.aborted) return new HeldLock(key, holder, session);
        // Release the lock, because destroying its session would start a lock delay.
        await holder.release();
      }
    } catch (error) {
      if (!(await session.hasEnded(signal))) {
        await session[Symbol.asyncDispose]();
        signal?.throwIfAborted();
        throw error;
      }
    }
    // Either the wait was canceled or the session was lost. If the session was lost, the next
    // iteration creates a new one.
    await session[Symbol.asyncDispose]();
  }
}

class HeldLock implements Lock {
  readonly key: string;
  readonly #holder: DistributedLock;
  readonly #session: RenewingSession;
  readonly #lost = new AbortController();
  readonly #released = new AbortController();
  readonly #watching: Promise<void>;

  constructor(key: string, holder: DistributedLock, session: RenewingSession) {
    this.key = key;
    this.#holder = holder;
    this.#session = session;
    this.#watching = holder
      .lost(AbortSignal.any([this.#released.signal, session.lost]))
      .then(() => {
        if (!this.#released.signal.aborted)
          this.#lost.abort(new KvorumError("conflict", `The lock of ${key} was lost`));
      });
  }

  get session(): string {
    return this.#session.id;
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#released.abort();
    await this.#watching;
    try {
      // The agent of a lost session may not respond.
      if (this.#session.lost.aborted) return;
      await this.#holder.release();
      await this.#holder.cleanup();
    } catch (error) {
      // Destroying the session releases the lock anyway.
      if (!(error instanceof KvorumError)) throw error;
    } finally {
      await this.#session[Symbol.asyncDispose]();
    }
  }
}
