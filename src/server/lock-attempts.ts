import type { ByteString } from "../lib/util/byte-string.ts";

/**
 * Attempts to lock a key, one at a time in the log. When a lock is given back, all who waited for it try at once, and all but one lose: those hear so from the
 * state that the first one's entry led to, without an entry of their own. That entry was committed while they waited, so the answer is as good as one from the log.
 */
export class LockAttempts {
  /** What comes is whether the attempt was applied here. */
  readonly #underWay = new Map<ByteString, Promise<boolean>>();

  /** `isInVain`: whether somebody else has the lock as things stand. Rejects as `attempt` does. */
  async run(key: ByteString, attempt: () => Promise<boolean>, isInVain: () => boolean): Promise<boolean> {
    const first = this.#underWay.get(key);
    if (first !== undefined && (await first) && isInVain()) return false;
    const locked = attempt();
    const applied = locked.then(
      () => true,
      () => false,
    );
    this.#underWay.set(key, applied);
    try {
      return await locked;
    } finally {
      if (this.#underWay.get(key) === applied) this.#underWay.delete(key);
    }
  }
}
