import type { Clock } from "../../../lib/platform/index.ts";
import { Heap, type HeapItem } from "../../../lib/util/collections/heap.ts";
import type { Steps } from "./steps.ts";

/** A linked FIFO queue. Taking the first element of a `Set` is not O(1) after many deletions. */
class Fifo<T> {
  #first: Link<T> | undefined;
  #last: Link<T> | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  push(value: T): void {
    const link = { value, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
  }

  shift(): T | undefined {
    const first = this.#first;
    this.#first = first?.next;
    if (this.#first === undefined) this.#last = undefined;
    return first?.value;
  }
}

interface Link<T> {
  readonly value: T;
  next: Link<T> | undefined;
}

interface Deadline extends HeapItem {
  readonly id: string;
  readonly at: number;
}

/** Holds at most one deadline per ID. */
class Deadlines {
  readonly #heap = new Heap<Deadline>((a, b) => a.at < b.at);
  readonly #byId = new Map<string, Deadline>();

  get earliest(): number {
    return this.#heap.peek()?.at ?? Number.POSITIVE_INFINITY;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  set(id: string, at: number): void {
    this.delete(id);
    if (!Number.isFinite(at)) return;
    const deadline = { id, at, heapAt: -1 };
    this.#heap.add(deadline);
    this.#byId.set(id, deadline);
  }

  delete(id: string): void {
    const deadline = this.#byId.get(id);
    if (deadline !== undefined) this.#heap.remove(deadline);
    this.#byId.delete(id);
  }

  /** Removes and yields the IDs whose deadline has passed. */
  *expire(now: number): Generator<string> {
    for (let next = this.#heap.peek(); next && next.at <= now; next = this.#heap.peek()) {
      this.delete(next.id);
      yield next.id;
    }
  }
}

/**
 * The IDs of the objects that need a pass. Each ID is queued at most once. IDs are grouped in flows
 * that take turns, so that the many objects of one owner do not delay those of other owners.
 */
export class WorkQueue {
  readonly #clock: Clock;
  readonly #getFlow: (id: string) => string;
  readonly #ready = new Set<string>();
  readonly #flows = new Map<string, Fifo<string>>();
  readonly #turns = new Fifo<string>();
  /** Deadlines that come from the timestamps of objects, in Unix time. */
  readonly #schedules = new Deadlines();
  /** Retries and cooldowns use the monotonic clock. */
  readonly #retries = new Deadlines();
  readonly #cooldowns = new Deadlines();
  /** The IDs that were added during their cooldown. */
  readonly #postponed = new Set<string>();

  constructor(clock: Clock, getFlow: (id: string) => string) {
    this.#clock = clock;
    this.#getFlow = getFlow;
  }

  /** The time until an ID may become ready, in milliseconds. */
  get delayMs(): number {
    if (this.#ready.size > 0) return 0;
    const monotonic = Math.min(this.#retries.earliest, this.#cooldowns.earliest);
    return Math.min(monotonic - this.#clock.now(), this.#schedules.earliest - this.#clock.wall());
  }

  add(id: string): void {
    if (this.#ready.has(id)) return;
    if (this.#cooldowns.has(id)) {
      this.#postponed.add(id);
      return;
    }
    this.#ready.add(id);
    const name = this.#getFlow(id);
    const flow = this.#flows.get(name) ?? new Fifo<string>();
    if (flow.isEmpty) {
      this.#flows.set(name, flow);
      this.#turns.push(name);
    }
    flow.push(id);
  }

  /** Adds an ID at a Unix time in milliseconds, unless it is dequeued before then. */
  addAt(id: string, time: number): void {
    this.#schedules.set(id, time);
  }

  /** Adds an ID after a delay, unless it is dequeued before then. */
  addAfter(id: string, delayMs: number): void {
    this.#retries.set(id, this.#clock.now() + delayMs);
  }

  /** Postpones any additions of an ID for the given time. */
  coolDown(id: string, durationMs: number): void {
    this.#cooldowns.set(id, this.#clock.now() + durationMs);
  }

  /** Adds the IDs whose time has come. */
  *addExpired(): Steps {
    const now = this.#clock.now();
    for (const id of this.#cooldowns.expire(now)) {
      if (this.#postponed.delete(id)) this.add(id);
      yield;
    }
    for (const ids of [this.#retries.expire(now), this.#schedules.expire(this.#clock.wall())])
      for (const id of ids) {
        this.add(id);
        yield;
      }
  }

  dequeue(): string | undefined {
    const name = this.#turns.shift();
    const flow = name === undefined ? undefined : this.#flows.get(name);
    const id = flow?.shift();
    if (name === undefined || flow === undefined || id === undefined) return undefined;
    if (flow.isEmpty) this.#flows.delete(name);
    else this.#turns.push(name);
    this.#ready.delete(id);
    this.#schedules.delete(id);
    this.#retries.delete(id);
    return id;
  }
}
