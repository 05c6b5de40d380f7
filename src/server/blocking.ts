import type { Deadline, Deadlines } from "../cluster/rpc/index.ts";
import type { Clock, Gauge, Random } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { Later } from "../lib/util/later.ts";
import type { ReadOptions } from "../model/index.ts";
import { cancelled, type OnCancel } from "./cancel.ts";
import { maxWaiters, waitJitterFraction, wakeLook, wakeSliceMs } from "./limits.ts";
import type { LockTurns, LockWait } from "./lock-turns.ts";
import { type Indexed, WatchSet } from "./state/index.ts";

export interface BlockingOptions {
  readonly deadlines: Deadlines;
  readonly locks: LockTurns;
  readonly clock: Clock;
  readonly random: Random;
  readonly waiting: Gauge;
  /** Grows when the whole state was replaced: then every query is answered, whatever its index. */
  readonly generation: () => number;
  readonly defaultWaitMs: number;
  readonly maxWaitMs: number;
}

/** What a wait rests on, and ends with: `leadership` of this server, or its `contact` with the leader. */
export type WaitBasis = "leadership" | "contact";

export interface BlockingQuery<T> {
  readonly minIndex: number;
  readonly waitMs: number;
  /** `undefined`: nothing. The answer may be as old as it likes. */
  readonly basis: WaitBasis | undefined;
  readonly read: (watch?: WatchSet) => Indexed<T>;
  readonly onCancel: OnCancel;
}

/** One blocking query. Kept small: ten thousand of them wait at a time. */
class Waiter<T> {
  readonly read: (watch?: WatchSet) => Indexed<T>;
  readonly minIndex: number;
  readonly result: Later<Indexed<T>>;
  readonly basis: WaitBasis | undefined;
  readonly generation: number;
  /** The index when the wait began: one below it means that what was read is gone. */
  readonly began: number;
  readonly lock: LockWait | undefined;
  armed: Disposable | undefined;
  deadline: Deadline | undefined;

  constructor(wait: Omit<Waiter<T>, "armed" | "deadline">) {
    this.read = wait.read;
    this.minIndex = wait.minIndex;
    this.result = wait.result;
    this.basis = wait.basis;
    this.generation = wait.generation;
    this.began = wait.began;
    this.lock = wait.lock;
  }
}

/**
 * The one loop of all blocking queries: watch and read in one synchronous turn, answer when the index is above the one
 * the client knows, else wait for a change, the deadline, the client's going or the end of the leadership.
 * At the deadline the answer is what is there, with its unchanged index: results are not kept while waiting. Consul api-docs, blocking queries.
 */
export class BlockingQueries {
  readonly #options: BlockingOptions;
  readonly #waiters = new Set<Waiter<unknown>>();
  /** Those whose change has come, to be looked at in turns of their own. */
  #woken: Waiter<unknown>[] = [];
  #closed = false;

  constructor(options: BlockingOptions) {
    this.#options = options;
  }

  get defaultWaitMs(): number {
    return this.#options.defaultWaitMs;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** How long a query with these options waits, its share of chance included; milliseconds. */
  waitMs(options: Pick<ReadOptions, "maxWaitMs">): number {
    const { defaultWaitMs, maxWaitMs, random } = this.#options;
    const wait = Math.min(maxWaitMs, options.maxWaitMs === 0 ? defaultWaitMs : options.maxWaitMs);
    return wait + random.int(Math.floor(wait / waitJitterFraction) + 1);
  }

  /** Answers at once when it can, without a promise. */
  now<T>(minIndex: number, read: (watch?: WatchSet) => Indexed<T>): Indexed<T> | undefined {
    if (minIndex === 0) return read();
    const result = read();
    return isNews(result, minIndex) ? result : undefined;
  }

  /** Throws `too-many-requests` over the bound and `unavailable` when closing; fails with `not-leader` when its basis is gone. */
  wait<T>(query: BlockingQuery<T>): Later<Indexed<T>> {
    if (this.#closed) throw new KvorumError("unavailable", "Server is closing");
    if (this.#waiters.size >= maxWaiters) throw new KvorumError("too-many-requests", `Too many blocking queries: ${maxWaiters} are waiting`);
    const result = new Later<Indexed<T>>();
    const watch = new WatchSet();
    const first = query.read(watch);
    if (isNews(first, query.minIndex)) {
      result.settle(first);
      return result;
    }
    const { minIndex, basis, read } = query;
    const waiter = new Waiter<T>({
      read,
      minIndex,
      result,
      basis,
      generation: this.#options.generation(),
      began: first.index,
      lock: this.#options.locks.begin(first.value),
    });
    // The set holds waiters of any type; each is settled with what its own `read` gave.
    this.#waiters.add(waiter as unknown as Waiter<unknown>);
    this.#options.waiting.set(this.#waiters.size);
    waiter.deadline = this.#options.deadlines.add(query.waitMs, () => this.#settle(waiter, undefined));
    this.#arm(waiter, watch);
    query.onCancel?.(() => this.#settle(waiter, cancelled()));
    return result;
  }

  /** Ends the waits that rested on it. */
  lost(basis: WaitBasis): void {
    const error = new KvorumError("not-leader", basis === "leadership" ? "Leadership lost while waiting" : "Lost contact with the leader while waiting");
    for (const waiter of [...this.#waiters]) if (waiter.basis === basis) this.#settle(waiter, error);
  }

  close(): void {
    this.#closed = true;
    for (const waiter of [...this.#waiters]) this.#settle(waiter, new KvorumError("unavailable", "Server is closing"));
  }

  #arm<T>(waiter: Waiter<T>, watch: WatchSet): void {
    waiter.armed = watch.wait(() => this.#wake(waiter as unknown as Waiter<unknown>));
  }

  /** Not in the turn of the change: its writer comes first, and a change that many wait for must not hold the loop. */
  #wake(waiter: Waiter<unknown>): void {
    this.#woken.push(waiter);
    if (this.#woken.length === 1) this.#options.clock.soon(() => this.#turn(0));
  }

  /** Looks again for those that were woken, from `from` on, as long as a turn may last. */
  #turn(from: number): void {
    const { clock } = this.#options;
    const began = clock.now();
    const woken = this.#woken;
    let at = from;
    while (at < woken.length) {
      const waiter = woken[at++] as Waiter<unknown>;
      if (this.#waiters.has(waiter)) this.#again(waiter);
      if (at % wakeLook !== 0 || clock.now() - began < wakeSliceMs) continue;
      clock.soon(() => this.#turn(at));
      return;
    }
    this.#woken = [];
  }

  #again<T>(waiter: Waiter<T>): void {
    const watch = new WatchSet();
    const result = outcomeOf(() => waiter.read(watch));
    if (result instanceof KvorumError) return this.#settle(waiter, result);
    const isAnother = result.index < waiter.began || waiter.generation !== this.#options.generation();
    const isLate = !isAnother && waiter.lock !== undefined && this.#options.locks.holdsBack(waiter.lock, result.value, () => this.#settle(waiter, undefined));
    if (isAnother || (result.index > waiter.minIndex && !isLate)) this.#settle(waiter, result);
    else this.#arm(waiter, watch);
  }

  /** With the answer or with why there is none; `undefined`: with what there is now. */
  #settle<T>(waiter: Waiter<T>, known: Indexed<T> | KvorumError | undefined): void {
    if (!this.#waiters.delete(waiter as unknown as Waiter<unknown>)) return;
    this.#options.waiting.set(this.#waiters.size);
    waiter.armed?.[Symbol.dispose]();
    if (waiter.deadline !== undefined) this.#options.deadlines.cancel(waiter.deadline);
    if (waiter.lock !== undefined) this.#options.locks.end(waiter.lock);
    const outcome = known ?? outcomeOf(() => waiter.read());
    if (outcome instanceof KvorumError) waiter.result.fail(outcome);
    else waiter.result.settle(outcome);
  }
}

/** What was waited for may be refused by now: what it is about may be gone. */
function outcomeOf<T>(read: () => Indexed<T>): Indexed<T> | KvorumError {
  try {
    return read();
  } catch (error) {
    if (error instanceof KvorumError) return error;
    throw error;
  }
}

/** Whether a reading is newer than what the client knows. Index 1 means that it knows nothing: where more than that is shown, it does not wait. */
function isNews(found: Indexed<unknown>, minIndex: number): boolean {
  return found.index > minIndex || (minIndex === 1 && (found.shown ?? found.index) > 1);
}
