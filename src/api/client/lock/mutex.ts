import { LOCK_FLAGS } from "../../../lib/util/net/lock-flags.ts";
import type { Indexed, KvPair } from "../kv.ts";
import {
  type Acquisition,
  type DistributedLock,
  LOCK_QUERY_WAIT_MS,
  LOCK_RETRY_MS,
  LockBusyError,
  LockConflictError,
} from "./distributed-lock.ts";
import type { Blocking, LockApi } from "./lock-api.ts";

/** The pause after another contender has taken and released the lock between two requests. */
const LOST_RACE_RETRY_MS = 100;

/** An exclusive lock on one key. Follows Consul's recipe for leader election with sessions. */
export class Mutex implements DistributedLock {
  mayBeHeld = false;
  readonly #key: string;
  readonly #session: string;
  readonly #value: string;

  constructor(key: string, session: string, value: string) {
    this.#key = key;
    this.#session = session;
    this.#value = value;
  }

  async acquire(api: LockApi, waits: boolean): Promise<Acquisition> {
    let blocking: Blocking | undefined;
    for (;;) {
      api.signal.throwIfAborted();
      const readAt = api.clock.now();
      const { value: pairs, index } = await api.read(this.#key, {}, blocking);
      const [pair] = pairs;
      if (pair !== undefined) checkIsLock(pair);
      if (pair?.session === this.#session)
        return { confirmedAt: readAt, fencingToken: pair.modifyIndex };
      if (pair?.session) {
        if (!waits) throw new LockBusyError();
        blocking = { index, waitMs: LOCK_QUERY_WAIT_MS };
        continue;
      }
      const writtenAt = api.clock.now();
      const query = { acquire: this.#session, flags: LOCK_FLAGS };
      this.mayBeHeld = true;
      const written = await api.put(this.#key, this.#value, query);
      blocking = undefined;
      // Consul does not report the index of a write, so the next read finds it.
      if (written.value && written.index === "0") continue;
      if (written.value) return { confirmedAt: writtenAt, fencingToken: Number(written.index) };
      this.mayBeHeld = false;
      if (!waits) throw new LockBusyError();
      const after = await api.read(this.#key);
      if (after.value[0]?.session) continue;
      const isInLockDelay = after.index === index;
      await api.pause(isInLockDelay ? LOCK_RETRY_MS : LOST_RACE_RETRY_MS);
    }
  }

  async isHeld(api: LockApi, blocking: Blocking | undefined): Promise<Indexed<boolean>> {
    const { value: pairs, index } = await api.read(this.#key, {}, blocking);
    return { value: pairs[0]?.session === this.#session, index };
  }

  async release(api: LockApi): Promise<void> {
    await api.put(this.#key, "", { release: this.#session, flags: LOCK_FLAGS });
  }

  async cleanup(api: LockApi): Promise<boolean> {
    const [pair] = (await api.read(this.#key)).value;
    if (pair === undefined) return true;
    checkIsLock(pair);
    return pair.session === "" && (await api.delete(this.#key, { cas: pair.modifyIndex }));
  }
}

/** Throws `LockConflictError` for a key that holds data, which a lock would overwrite and delete. */
function checkIsLock({ key, flags, session, lockIndex }: KvPair): void {
  // Clients that acquire a key themselves often set no flags.
  const wasLocked = session !== "" || lockIndex > 0;
  if (flags === LOCK_FLAGS || (flags === 0n && wasLocked)) return;
  const advice = `${key} was not written by a lock. Delete it, or use another key`;
  throw new LockConflictError(`Existing key does not match lock use: ${advice}`);
}
