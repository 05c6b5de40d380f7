import type { KvClient, KvPair } from "../kv.ts";
import { sleepUnlessAborted } from "../sleep.ts";
import {
  type DistributedLock,
  LOCK_QUERY_WAIT_TIME,
  LOCK_RETRY_MS,
  LockConflictError,
  watchWhile,
} from "./distributed-lock.ts";
import type { RenewingSession } from "./renewing-session.ts";

/**
 * Flags value that marks a key as a lock. It matches Consul's, so that both clients can share a
 * lock.
 */
export const LOCK_FLAGS = 0x2ddccbc058a50c18n;
/** The pause after another contender has taken and released the lock between two requests. */
const LOST_RACE_RETRY_MS = 100;

export interface DistributedLockOptions {
  readonly kv: KvClient;
  readonly session: RenewingSession;
  /** Number of consecutive 5xx errors to tolerate while holding the lock. */
  readonly retries: number;
  /** Value of the mutex key while the lock is held. Defaults to empty. */
  readonly value?: string;
}

/** An exclusive lock on one key. Follows Consul's recipe for leader election with sessions. */
export class Mutex implements DistributedLock {
  readonly #key: string;
  readonly #kv: KvClient;
  readonly #session: RenewingSession;
  readonly #retries: number;
  readonly #value: string;

  constructor(key: string, { kv, session, retries, value = "" }: DistributedLockOptions) {
    this.#key = key;
    this.#kv = kv;
    this.#session = session;
    this.#retries = retries;
    this.#value = value;
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    let index: string | undefined;
    while (!signal.aborted) {
      const { value: pair, index: newest } = await this.#kv.get(this.#key, {
        signal,
        wait: LOCK_QUERY_WAIT_TIME,
        ...(index === undefined ? {} : { index }),
      });
      if (pair !== undefined) checkIsLock(pair);
      if (pair !== undefined && pair.session === this.#session.id) return true;
      if (pair !== undefined && pair.session !== "") {
        index = newest;
        continue;
      }
      if (
        await this.#kv.put(this.#key, this.#value, { acquire: this.#session.id, flags: LOCK_FLAGS })
      )
        return true;
      index = undefined;
      // If the key is unchanged, it is in a lock-delay period. The end of that period does not wake
      // blocking queries, so poll instead.
      const after = await this.#kv.get(this.#key, { signal });
      if (after.value?.session) continue;
      const isUnchanged = after.index === newest;
      await sleepUnlessAborted(isUnchanged ? LOCK_RETRY_MS : LOST_RACE_RETRY_MS, signal);
    }
    return false;
  }

  lost(signal: AbortSignal): Promise<void> {
    const isHeld = (pair: KvPair | undefined): boolean => pair?.session === this.#session.id;
    return watchWhile((options) => this.#kv.get(this.#key, options), {
      holds: isHeld,
      retries: this.#retries,
      signal,
    });
  }

  async release(): Promise<void> {
    await this.#kv.put(this.#key, "", { release: this.#session.id, flags: LOCK_FLAGS });
  }

  async cleanup(): Promise<boolean> {
    const { value: pair } = await this.#kv.get(this.#key);
    if (pair === undefined) return true;
    checkIsLock(pair);
    return pair.session === "" && (await this.#kv.delete(this.#key, { cas: pair.modifyIndex }));
  }
}

function checkIsLock({ key, flags }: KvPair): void {
  if (flags === LOCK_FLAGS) return;
  const advice = `${key} was not written by a lock. Delete it, or use another key`;
  throw new LockConflictError(`Existing key does not match lock use: ${advice}`);
}
