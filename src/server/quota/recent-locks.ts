import type { Clock } from "../../lib/platform/index.ts";
import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { flattenString } from "../../lib/util/flat-string.ts";
import { MAX_RECENT_LOCKS, TAKEOVER_WINDOW_MS } from "./limits.ts";

/**
 * Remembers the directories in which a key was recently locked. A new holder typically announces
 * itself beside its lock, and steps down if it cannot.
 */
export class RecentLocks {
  readonly #clock: Clock;
  readonly #deadlines = new LruCache<string, number>(MAX_RECENT_LOCKS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(key: string): void {
    const end = key.lastIndexOf("/");
    if (end <= 0) return;
    this.#deadlines.set(flattenString(key.slice(0, end)), this.#clock.now() + TAKEOVER_WINDOW_MS);
  }

  /** Returns the key's directory or that directory's parent, if it has a recent lock. */
  findDirectory(key: string): string | undefined {
    if (this.#deadlines.size === 0) return undefined;
    const end = key.lastIndexOf("/");
    return this.#find(key, end) ?? this.#find(key, key.lastIndexOf("/", end - 1));
  }

  #find(key: string, end: number): string | undefined {
    const directory = key.slice(0, Math.max(0, end));
    const deadline = this.#deadlines.peek(directory);
    return deadline !== undefined && this.#clock.now() < deadline ? directory : undefined;
  }
}
