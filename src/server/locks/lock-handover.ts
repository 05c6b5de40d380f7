import type { Deadline, DeadlineScheduler } from "../../cluster/rpc/index.ts";
import type { Clock } from "../../lib/platform/index.ts";
import type { KvEntry } from "../../model/index.ts";
import { LOCK_HANDOVER_GRACE_MS, MAX_LOCK_NOTIFY_DELAY_MS } from "../limits.ts";

/** A blocking query on a key that was locked when the wait began. */
export interface LockWaiter {
  /** The key's KV entry at the time when the wait began. */
  readonly held: KvEntry;
  /** When the waiter's notification was first deferred, or 0 if it has not been deferred. */
  since: number;
  /** The deadline for the deferred notification. */
  deadline: Deadline | undefined;
}

/** The state of a lock that has been released but not yet acquired again. */
interface ReleasedLock {
  /** The session that released the lock. */
  releasedBy: string;
  /** True if a waiter was notified and has not yet tried to acquire the lock. */
  isAwaited: boolean;
  /** Callbacks that resume the previous holder's deferred attempts to reacquire the lock. */
  deferredAttempts: (() => void)[];
}

/**
 * Makes lock acquisition fair and avoids a thundering herd. When a lock is released, the
 * longest-waiting client is notified first and may acquire the lock before the previous holder can.
 * The other waiters are notified shortly afterward, or at the next release.
 */
export class FairLockNotifier {
  readonly #clock: Clock;
  readonly #deadlines: DeadlineScheduler;
  readonly #released = new WeakMap<KvEntry, ReleasedLock>();

  constructor(options: { readonly clock: Clock; readonly deadlines: DeadlineScheduler }) {
    this.#clock = options.clock;
    this.#deadlines = options.deadlines;
  }

  /** Starts tracking a wait. Returns `undefined` if the value is not a locked key. */
  begin(value: unknown): LockWaiter | undefined {
    return isLocked(value) ? { held: value, since: 0, deadline: undefined } : undefined;
  }

  /**
   * Returns true if the waiter's notification is deferred, in which case `notify` is called at the
   * deadline. Call this for waiters in arrival order.
   */
  deferNotification(wait: LockWaiter, value: unknown, notify: () => void): boolean {
    const now = this.#clock.now();
    if (
      !this.#isHandOver(wait, value) ||
      (wait.since !== 0 && now - wait.since >= MAX_LOCK_NOTIFY_DELAY_MS)
    )
      return false;
    if (!isLocked(value) && !this.#released.has(value)) {
      this.#released.set(value, { releasedBy: "", isAwaited: true, deferredAttempts: [] });
      return false;
    }
    if (wait.since === 0) wait.since = now;
    this.end(wait);
    wait.deadline = this.#deadlines.add(
      Math.min(LOCK_HANDOVER_GRACE_MS, wait.since + MAX_LOCK_NOTIFY_DELAY_MS - now),
      notify,
    );
    return true;
  }

  end(wait: LockWaiter): void {
    if (wait.deadline !== undefined) this.#deadlines.cancel(wait.deadline);
  }

  /** Records that `session` released the lock. `free` is the entry after the release. */
  recordRelease(free: KvEntry | undefined, session: string): void {
    const known = free === undefined ? undefined : this.#released.get(free);
    if (known !== undefined) known.releasedBy = session;
  }

  /**
   * Returns a promise that resolves when the session may try to lock the key, or `undefined` if it
   * may try immediately.
   */
  waitForTurn(session: string, key: KvEntry | undefined): Promise<void> | undefined {
    const free = key === undefined ? undefined : this.#released.get(key);
    if (free === undefined || !free.isAwaited) return undefined;
    if (free.releasedBy === session) {
      return new Promise((resolve) => {
        free.deferredAttempts.push(resolve);
        this.#deadlines.add(LOCK_HANDOVER_GRACE_MS, resolve);
      });
    }
    free.isAwaited = false;
    this.#clock.soon(() => {
      for (const resume of free.deferredAttempts) resume();
    });
    return undefined;
  }

  /**
   * Returns true if the lock was released or changed hands. Other changes, such as a new value from
   * the same holder, are never deferred.
   */
  #isHandOver({ held }: LockWaiter, value: unknown): value is KvEntry {
    return isLock(value) && (value.session === "" || value.lockIndex !== held.lockIndex);
  }
}

function isLock(value: unknown): value is KvEntry {
  return (
    typeof value === "object" && value !== null && "lockIndex" in value && value.lockIndex !== 0
  );
}

function isLocked(value: unknown): value is KvEntry {
  return isLock(value) && value.session !== "";
}
