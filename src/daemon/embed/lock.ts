import { type Client, type Holder, KeptSession, KvClient, Mutex, Semaphore } from "../../api/client/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";

export interface LockOptions {
  /** Ends the wait for the lock; the promise rejects with its reason then. */
  readonly signal?: AbortSignal;
  /** Stands in the key while the lock is held, for others to read: the address of a leader, say. Not with `limit`. */
  readonly value?: string;
  /** How many may hold the lock at a time; 1 when not given. With more, the key is the prefix of a semaphore. */
  readonly limit?: number;
  /** Name of the session, as `/v1/session/list` shows it. */
  readonly name?: string;
}

/** A lock that is held. Disposing gives it back. */
export interface Lock extends AsyncDisposable {
  readonly key: string;
  /** Aborted when the lock is lost: what it protects must stop. Not aborted when it is given back. */
  readonly lost: AbortSignal;
}

/** Errors 500 in a row that holding a lock survives, a second apart: an election takes that long. */
const MONITOR_RETRIES = 3;

/** Waits until the lock is held. */
export async function takeLock(client: Client, key: string, { signal, value = "", limit = 1, name = `Lock of ${key}` }: LockOptions = {}): Promise<Lock> {
  for (;;) {
    signal?.throwIfAborted();
    const session = await KeptSession.create(client, { name, behavior: limit === 1 ? "release" : "delete" });
    try {
      const options = { kv: new KvClient(client), session, retries: MONITOR_RETRIES, value };
      const holder = limit === 1 ? new Mutex(key, options) : new Semaphore(key, limit, options);
      if (await holder.acquire(AbortSignal.any([session.lost, ...(signal === undefined ? [] : [signal])]))) return new HeldLock(key, holder, session);
    } catch (error) {
      if (!session.lost.aborted) {
        await session[Symbol.asyncDispose]();
        signal?.throwIfAborted();
        throw error;
      }
    }
    await session[Symbol.asyncDispose](); // the wait was ended, or the session was lost: then with a new one
  }
}

class HeldLock implements Lock {
  readonly key: string;
  readonly #holder: Holder;
  readonly #session: KeptSession;
  readonly #lost = new AbortController();
  readonly #over = new AbortController();
  readonly #watching: Promise<void>;

  constructor(key: string, holder: Holder, session: KeptSession) {
    this.key = key;
    this.#holder = holder;
    this.#session = session;
    this.#watching = holder.lost(AbortSignal.any([this.#over.signal, session.lost])).then(() => {
      if (!this.#over.signal.aborted) this.#lost.abort(new KvorumError("conflict", `The lock of ${key} was lost`));
    });
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#over.abort();
    await this.#watching;
    try {
      await this.#holder.release();
      await this.#holder.cleanup();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error; // else the end of the session gives it back
    } finally {
      await this.#session[Symbol.asyncDispose]();
    }
  }
}
