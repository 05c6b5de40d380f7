import type { Clock } from "../../lib/platform/index.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import { Heap, type HeapItem } from "../../lib/util/collections/heap.ts";
import { MAX_LOCK_DELAYS } from "../limits.ts";
import type { LockDelay } from "../state/index.ts";

interface Delay extends HeapItem {
  readonly key: ByteString;
  readonly until: number;
}

/**
 * Tracks keys under lock-delay, which cannot be locked for a while after their session is
 * invalidated. Every server keeps this in memory as it applies commits, so a new leader already
 * knows the delays. A snapshot carries those of the commits that it replaces.
 */
export class LockDelayTracker {
  readonly #clock: Clock;
  readonly #byKey = new Map<ByteString, Delay>();
  readonly #heap = new Heap<Delay>((a, b) => a.until < b.until);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Delays a key. A delay is never shortened, because its lock's last holder still relies on it. */
  hold(key: ByteString, delayNs: number): void {
    const until = this.#clock.now() + delayNs / 1e6;
    const before = this.#byKey.get(key);
    if (before !== undefined && before.until >= until) return;
    if (before !== undefined) this.#remove(before);
    this.#sweep();
    if (this.#byKey.size >= MAX_LOCK_DELAYS) {
      const soonest = this.#heap.peek();
      if (soonest !== undefined) this.#remove(soonest);
    }
    const delay: Delay = { key, until, heapAt: -1 };
    this.#byKey.set(key, delay);
    this.#heap.add(delay);
  }

  isDelayed(key: ByteString): boolean {
    return this.getRemainingMs(key) > 0;
  }

  getRemainingMs(key: ByteString): number {
    const delay = this.#byKey.get(key);
    return delay === undefined ? 0 : Math.max(0, delay.until - this.#clock.now());
  }

  /** Returns the remaining time of each delay. */
  list(): readonly LockDelay[] {
    const now = this.#clock.now();
    const running = [...this.#byKey.values()].filter(({ until }) => until > now);
    return running.map(({ key, until }) => ({ key, delayNs: Math.ceil((until - now) * 1e6) }));
  }

  #sweep(): void {
    const now = this.#clock.now();
    for (
      let next = this.#heap.peek();
      next !== undefined && next.until <= now;
      next = this.#heap.peek()
    )
      this.#remove(next);
  }

  #remove(delay: Delay): void {
    this.#heap.remove(delay);
    this.#byKey.delete(delay.key);
  }
}
