import type { ByteString } from "../../lib/util/byte-string.ts";

/**
 * Coalesces concurrent attempts to lock a key. When a lock is released, all waiters race for it and
 * only one wins. Later attempts wait for the first attempt to commit, and then fail without writing
 * a log entry. The result is linearizable, because the first attempt committed while the later
 * requests were still in progress.
 */
export class LockAttemptCoalescer {
  /**
   * The in-flight attempt for each key. Resolves to true once it is decided on this server.
   */
  readonly #inFlight = new Map<ByteString, Promise<boolean>>();

  /**
   * Tries to lock a key by running `attempt`. If another attempt on the key is in flight, waits for
   * it first, and returns false if `wouldFail` then reports that the lock is taken. Rejects if
   * `attempt` rejects.
   */
  async run(
    key: ByteString,
    attempt: () => Promise<boolean>,
    wouldFail: () => boolean,
  ): Promise<boolean> {
    const first = this.#inFlight.get(key);
    if (first !== undefined && (await first) && wouldFail()) return false;
    const locked = attempt();
    const applied = locked.then(
      () => true,
      () => false,
    );
    this.#inFlight.set(key, applied);
    try {
      return await locked;
    } finally {
      if (this.#inFlight.get(key) === applied) this.#inFlight.delete(key);
    }
  }
}
