import { assert } from "../../lib/util/assert.ts";

/** The kinds of watch: a key, a key prefix, or a topic such as `nodes` or `service web`. */
type Kind = "key" | "prefix" | "topic";

interface Waiter {
  readonly wake: () => void;
  readonly watches: readonly Watch[];
  /** True if a watched item has changed. The next `flush` wakes the waiter. */
  due: boolean;
  armed: boolean;
}
interface Watch {
  readonly kind: Kind;
  readonly name: string;
}

/**
 * Tracks waiters by the items they watch. A change marks the affected waiters, and `flush` wakes
 * each of them once, regardless of the number of changes.
 */
export class WatchHub {
  readonly #sets: Readonly<Record<Kind, Map<string, Set<Waiter>>>> = {
    key: new Map(),
    prefix: new Map(),
    topic: new Map(),
  };
  /** Counts watched prefixes by length, so that a changed key is sliced only at those lengths. */
  readonly #lengths = new Map<number, number>();
  #due: Waiter[] = [];
  /**
   * Incremented on every change. Used to detect a change between a read and the start of its wait,
   * which the watch would otherwise miss.
   */
  version = 0;

  /** Marks the watchers of a key that was written or deleted. */
  changedKey(key: string): void {
    this.version += 1;
    this.#mark("key", key);
    for (const length of this.#lengths.keys())
      if (length <= key.length) this.#mark("prefix", key.slice(0, length));
  }

  /** Marks the watchers affected by the deletion of a prefix. */
  changedUnder(prefix: string): void {
    this.version += 1;
    for (const key of this.#sets.key.keys()) if (key.startsWith(prefix)) this.#mark("key", key);
    for (const watched of this.#sets.prefix.keys()) {
      if (watched.startsWith(prefix) || prefix.startsWith(watched)) this.#mark("prefix", watched);
    }
  }

  changedTopic(topic: string): void {
    this.version += 1;
    this.#mark("topic", topic);
  }

  /** Wakes all marked waiters. */
  flush(): void {
    if (this.#due.length === 0) return;
    const due = this.#due;
    this.#due = [];
    for (const waiter of due) {
      if (!waiter.armed) continue;
      this.disarm(waiter);
      waiter.wake();
    }
  }

  /** Marks all waiters, after the state was replaced. */
  invalidateAll(): void {
    this.version += 1;
    for (const sets of Object.values(this.#sets))
      for (const set of sets.values()) for (const waiter of set) this.#due.push(waiter);
    for (const waiter of this.#due) waiter.due = true;
  }

  arm(waiter: Waiter): void {
    for (const { kind, name } of waiter.watches) {
      const set = this.#sets[kind].get(name);
      if (set !== undefined) set.add(waiter);
      else {
        this.#sets[kind].set(name, new Set([waiter]));
        if (kind === "prefix")
          this.#lengths.set(name.length, (this.#lengths.get(name.length) ?? 0) + 1);
      }
    }
  }

  disarm(waiter: Waiter): void {
    if (!waiter.armed) return;
    waiter.armed = false;
    for (const { kind, name } of waiter.watches) {
      const set = this.#sets[kind].get(name);
      if (set === undefined) continue;
      set.delete(waiter);
      if (set.size > 0) continue;
      this.#sets[kind].delete(name);
      if (kind === "prefix") this.#releasePrefixLength(name.length);
    }
  }

  /** Number of distinct watched keys, prefixes and topics. */
  get watched(): number {
    return this.#sets.key.size + this.#sets.prefix.size + this.#sets.topic.size;
  }

  #releasePrefixLength(length: number): void {
    const left = (this.#lengths.get(length) ?? 1) - 1;
    if (left === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, left);
  }

  #mark(kind: Kind, name: string): void {
    const set = this.#sets[kind].get(name);
    if (set === undefined) return;
    for (const waiter of set) {
      if (waiter.due) continue;
      waiter.due = true;
      this.#due.push(waiter);
    }
  }
}

/**
 * Collects the items that a read accessed, so that the caller can wait for any of them to change.
 * Each iteration of a blocking query needs a new set. Pass the set to the read, and call `wait` in
 * the same event-loop tick.
 */
export class WatchSet {
  #hub: WatchHub | undefined;
  #version = 0;
  readonly #watches: Watch[] = [];

  /** Adds a watch. For use by this module's readers. */
  add(hub: WatchHub, kind: Kind, name: string): void {
    assert(this.#hub === undefined || this.#hub === hub, "a watch set reads one store");
    if (this.#hub === undefined) this.#version = hub.version;
    this.#hub = hub;
    this.#watches.push({ kind, name });
  }

  /**
   * Adds the watches that another set collected in this tick, for readers that share a cached
   * result.
   */
  join(other: WatchSet): void {
    const hub = other.#hub;
    if (hub !== undefined) for (const { kind, name } of other.#watches) this.add(hub, kind, name);
  }

  /**
   * Calls `wake` once, when a watched item changes or the state is replaced. This method must be
   * called in the same tick as the reads. Disposing the result cancels the wait, and is safe even
   * after `wake` has run.
   */
  wait(wake: () => void): Disposable {
    const hub = this.#hub;
    assert(hub !== undefined, "a watch set must be armed after a read");
    assert(
      hub.version === this.#version,
      "a watch set must be armed in the same tick as its reads",
    );
    const waiter: Waiter = { wake, watches: this.#watches, due: false, armed: true };
    hub.arm(waiter);
    return { [Symbol.dispose]: () => hub.disarm(waiter) };
  }
}
