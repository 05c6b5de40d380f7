import type { Deadline, Deadlines } from "../cluster/rpc/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import type { KvEntry } from "../model/index.ts";
import { lockHoldBackMs, lockTurnMs } from "./limits.ts";

/** One who waits for a change of a key that was locked when the wait began. */
export interface LockWait {
  /** The key as it was then. */
  readonly held: KvEntry;
  /** Since when news of the lock is held back from it. */
  since: number;
  /** When it hears of them at the latest. */
  deadline: Deadline | undefined;
}

/** A key that nobody holds since it was given back. */
interface Free {
  /** Who gave it back. */
  by: string;
  /** Whether one who waited has heard of it, and did not try to take it yet. */
  isAwaited: boolean;
  /** Has those try who gave way. */
  giveWay: (() => void)[];
}

/**
 * Whose turn it is when a lock is given back. All who wait for it would try at once, all but one in vain, and then wait again; with eight of them that was most of
 * the work. So who waited longest hears of it first, and may try before the one who gave it back. The others hear a moment later, or when it is given back again, what
 * has become of the lock.
 */
export class LockTurns {
  readonly #clock: Clock;
  readonly #deadlines: Deadlines;
  readonly #free = new WeakMap<KvEntry, Free>();

  constructor(options: { readonly clock: Clock; readonly deadlines: Deadlines }) {
    this.#clock = options.clock;
    this.#deadlines = options.deadlines;
  }

  /** `undefined` for a wait that is for no lock. */
  begin(value: unknown): LockWait | undefined {
    return isLocked(value) ? { held: value, since: 0, deadline: undefined } : undefined;
  }

  /** Whether news is to wait; `tell` is called when it has waited enough. Who waits is to be asked in the order in which they came. */
  holdsBack(wait: LockWait, value: unknown, tell: () => void): boolean {
    const now = this.#clock.now();
    if (!this.#isHandOver(wait, value) || (wait.since !== 0 && now - wait.since >= lockHoldBackMs)) return false;
    if (!isLocked(value) && !this.#free.has(value)) {
      this.#free.set(value, { by: "", isAwaited: true, giveWay: [] });
      return false;
    }
    if (wait.since === 0) wait.since = now;
    this.end(wait);
    wait.deadline = this.#deadlines.add(Math.min(lockTurnMs, wait.since + lockHoldBackMs - now), tell);
    return true;
  }

  end(wait: LockWait): void {
    if (wait.deadline !== undefined) this.#deadlines.cancel(wait.deadline);
  }

  /** A session has given the lock back; `free` is the key as it is since. */
  gaveBack(free: KvEntry | undefined, session: string): void {
    const known = free === undefined ? undefined : this.#free.get(free);
    if (known !== undefined) known.by = session;
  }

  /** A session wants the key. Resolves when it may try; `undefined`: at once. */
  turnOf(session: string, key: KvEntry | undefined): Promise<void> | undefined {
    const free = key === undefined ? undefined : this.#free.get(key);
    if (free === undefined || !free.isAwaited) return undefined;
    if (free.by === session) {
      return new Promise((resolve) => {
        free.giveWay.push(resolve);
        this.#deadlines.add(lockTurnMs, resolve);
      });
    }
    free.isAwaited = false;
    this.#clock.soon(() => {
      for (const go of free.giveWay) go();
    });
    return undefined;
  }

  /** What else may have happened, such as another value from the same holder, is told at once. */
  #isHandOver({ held }: LockWait, value: unknown): value is KvEntry {
    return isLock(value) && (value.session === "" || value.lockIndex !== held.lockIndex);
  }
}

function isLock(value: unknown): value is KvEntry {
  return typeof value === "object" && value !== null && "lockIndex" in value && value.lockIndex !== 0;
}

function isLocked(value: unknown): value is KvEntry {
  return isLock(value) && value.session !== "";
}
