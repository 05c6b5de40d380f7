import type { Deadline, DeadlineScheduler } from "../../cluster/rpc/index.ts";
import {
  type Clock,
  type Gauge,
  type RandomSource,
  TIME_SLICE_MS,
} from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import { SyncFuture } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { type ReadOptions, WAIT_JITTER_DIVISOR } from "../../model/index.ts";
import { type CancelCallbackRegistrar, createCancelledError } from "../cancel.ts";
import {
  MAX_BLOCKING_QUERIES,
  WATCH_NOTIFY_MIN_COUNTED_ROWS,
  WATCH_NOTIFY_ROWS_PER_SLICE,
} from "../limits.ts";
import type { FairLockNotifier, LockWaiter } from "../locks/lock-handover.ts";
import { type IndexedResult, type StateStore, WatchSet } from "../state/index.ts";
import { hasChangedSince } from "./bare-index.ts";

export interface BlockingQueryManagerOptions {
  readonly deadlines: DeadlineScheduler;
  readonly locks: FairLockNotifier;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly waiting: Gauge;
  /** When the generation increases, every waiting query returns, regardless of its index. */
  readonly state: Pick<StateStore, "generation" | "tables">;
  readonly defaultWaitMs: number;
  readonly maxWaitMs: number;
}

/**
 * The condition that a blocking query requires: this server is the leader (`leadership`) or can
 * reach the leader (`contact`). The query fails if the condition stops holding.
 */
export type BlockingQueryRequirement = "leadership" | "contact";

export interface BlockingQuery<T> {
  readonly minIndex: number;
  readonly waitMs: number;
  /** Undefined if the response may be arbitrarily stale. */
  readonly requirement: BlockingQueryRequirement | undefined;
  readonly read: (watch?: WatchSet) => IndexedResult<T>;
  readonly onCancel: CancelCallbackRegistrar;
}

/** One blocking query. Keep it small, because ten thousand may wait concurrently. */
class Waiter<T> {
  readonly read: (watch?: WatchSet) => IndexedResult<T>;
  readonly minIndex: number;
  readonly result: SyncFuture<IndexedResult<T>>;
  readonly requirement: BlockingQueryRequirement | undefined;
  readonly generation: number;
  /**
   * The result's index when the wait began. If a later read returns a lower index, the data was
   * deleted.
   */
  readonly startIndex: number;
  readonly lock: LockWaiter | undefined;
  armed: Disposable | undefined;
  deadline: Deadline | undefined;

  constructor(wait: Omit<Waiter<T>, "armed" | "deadline">) {
    this.read = wait.read;
    this.minIndex = wait.minIndex;
    this.result = wait.result;
    this.requirement = wait.requirement;
    this.generation = wait.generation;
    this.startIndex = wait.startIndex;
    this.lock = wait.lock;
  }
}

/**
 * Runs all blocking queries. Each query registers a watch and reads the state. If the result's
 * index exceeds the client's index, the query returns immediately. Otherwise it waits for a change,
 * its deadline, cancellation or loss of leadership. Waiting queries do not retain their results, so
 * they read the state again at the deadline.
 */
export class BlockingQueryManager {
  readonly #options: BlockingQueryManagerOptions;
  readonly #waiters = new Set<Waiter<unknown>>();
  /** Waiters whose watch has fired, to be re-evaluated in a later event-loop tick. */
  #woken: Waiter<unknown>[] = [];
  /** The rows of the results that the current slice has returned. */
  #rowsInSlice = 0;
  #closed = false;

  constructor(options: BlockingQueryManagerOptions) {
    this.#options = options;
  }

  /** Returns a query's wait after applying `default_query_time` and `max_query_time`. */
  getAllowedWaitMs(options: Pick<ReadOptions, "maxWaitMs">): number {
    const { defaultWaitMs, maxWaitMs } = this.#options;
    return Math.min(maxWaitMs, options.maxWaitMs === 0 ? defaultWaitMs : options.maxWaitMs);
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Returns the wait time for these options in milliseconds, including jitter. */
  waitMs(options: Pick<ReadOptions, "maxWaitMs">): number {
    const wait = this.getAllowedWaitMs(options);
    return wait + this.#options.random.int(Math.floor(wait / WAIT_JITTER_DIVISOR) + 1);
  }

  /** Returns the result synchronously, or `undefined` if the query must wait. */
  now<T>(
    minIndex: number,
    read: (watch?: WatchSet) => IndexedResult<T>,
  ): IndexedResult<T> | undefined {
    if (minIndex === 0) return read();
    const result = read();
    return hasChangedSince(this.#options.state, minIndex, result) ? result : undefined;
  }

  /**
   * Starts a blocking query. Throws an error with code `too-many-requests` at the waiter limit and
   * `unavailable` during shutdown. The result fails with code `not-leader` if the required
   * leadership or leader contact is lost.
   */
  wait<T>(query: BlockingQuery<T>): SyncFuture<IndexedResult<T>> {
    if (this.#closed) throw new KvorumError("unavailable", "Server is closing");
    if (this.#waiters.size >= MAX_BLOCKING_QUERIES)
      throw new KvorumError(
        "too-many-requests",
        `Too many blocking queries: ${MAX_BLOCKING_QUERIES} are waiting`,
      );
    const result = new SyncFuture<IndexedResult<T>>();
    const watch = new WatchSet();
    const first = query.read(watch);
    if (hasChangedSince(this.#options.state, query.minIndex, first)) {
      result.settle(first);
      return result;
    }
    const { minIndex, requirement, read } = query;
    const waiter = new Waiter<T>({
      read,
      minIndex,
      result,
      requirement,
      generation: this.#options.state.generation,
      startIndex: first.index,
      lock: this.#options.locks.begin(first.value),
    });
    // The cast is safe because each waiter is settled with the result of its own `read`.
    this.#waiters.add(waiter as unknown as Waiter<unknown>);
    this.#options.waiting.set(this.#waiters.size);
    waiter.deadline = this.#options.deadlines.add(query.waitMs, () =>
      this.#settle(waiter, undefined),
    );
    this.#arm(waiter, watch);
    query.onCancel?.(() => this.#settle(waiter, createCancelledError()));
    return result;
  }

  /** Fails all blocking queries that require the given condition, which no longer holds. */
  failWaiters(requirement: BlockingQueryRequirement): void {
    const error = new KvorumError(
      "not-leader",
      requirement === "leadership"
        ? "Leadership lost while waiting"
        : "Lost contact with the leader while waiting",
    );
    for (const waiter of [...this.#waiters])
      if (waiter.requirement === requirement) this.#settle(waiter, error);
  }

  close(): void {
    this.#closed = true;
    for (const waiter of [...this.#waiters])
      this.#settle(waiter, new KvorumError("unavailable", "Server is closing"));
  }

  #arm<T>(waiter: Waiter<T>, watch: WatchSet): void {
    waiter.armed = watch.wait(() => this.#wake(waiter as unknown as Waiter<unknown>));
  }

  /**
   * Queues a waiter for a later tick, so that the writer responds first and a change with many
   * waiters does not block the event loop.
   */
  #wake(waiter: Waiter<unknown>): void {
    this.#woken.push(waiter);
    if (this.#woken.length === 1) this.#options.clock.soon(() => this.#processWoken(0));
  }

  /** Re-evaluates woken waiters, starting at index `from`, for one time slice. */
  #processWoken(from: number): void {
    const { clock } = this.#options;
    const began = clock.now();
    markActivity("job", "blocking queries");
    const woken = this.#woken;
    this.#rowsInSlice = 0;
    let at = from;
    while (at < woken.length) {
      const waiter = woken[at++] as Waiter<unknown>;
      if (this.#waiters.has(waiter)) this.#reevaluate(waiter);
      const hasTime = clock.now() - began < TIME_SLICE_MS;
      if (hasTime && this.#rowsInSlice < WATCH_NOTIFY_ROWS_PER_SLICE) continue;
      clock.soon(() => this.#processWoken(at));
      return;
    }
    this.#woken = [];
  }

  #reevaluate<T>(waiter: Waiter<T>): void {
    const watch = new WatchSet();
    const result = tryRead(() => waiter.read(watch));
    if (result instanceof KvorumError) return this.#settle(waiter, result);
    const isReplaced =
      result.index < waiter.startIndex || waiter.generation !== this.#options.state.generation;
    const isDeferred =
      !isReplaced &&
      waiter.lock !== undefined &&
      this.#options.locks.deferNotification(waiter.lock, result.value, () =>
        this.#settle(waiter, undefined),
      );
    if (isReplaced || (result.index > waiter.minIndex && !isDeferred)) this.#settle(waiter, result);
    else this.#arm(waiter, watch);
  }

  /**
   * Completes a waiter with the result or error in `known`. If `known` is undefined, runs the
   * waiter's read again to get the result.
   */
  #settle<T>(waiter: Waiter<T>, known: IndexedResult<T> | KvorumError | undefined): void {
    if (!this.#waiters.delete(waiter as unknown as Waiter<unknown>)) return;
    this.#options.waiting.set(this.#waiters.size);
    waiter.armed?.[Symbol.dispose]();
    if (waiter.deadline !== undefined) this.#options.deadlines.cancel(waiter.deadline);
    if (waiter.lock !== undefined) this.#options.locks.end(waiter.lock);
    const outcome = known ?? tryRead(() => waiter.read());
    if (outcome instanceof KvorumError) return waiter.result.fail(outcome);
    const rows = countRows(outcome.value, 2);
    if (rows >= WATCH_NOTIFY_MIN_COUNTED_ROWS) this.#rowsInSlice += rows;
    waiter.result.settle(outcome);
  }
}

/** Counts the elements of the lists in a result, looking `depth` levels into objects. */
function countRows(value: unknown, depth: number): number {
  if (Array.isArray(value)) return value.length;
  if (depth === 0 || typeof value !== "object" || value === null) return 0;
  let rows = 0;
  for (const member of Object.values(value)) rows += countRows(member, depth - 1);
  return rows;
}

/**
 * Runs a read and returns its result or its error. A repeated read can fail, for example if its
 * subject was deleted.
 */
function tryRead<T>(read: () => IndexedResult<T>): IndexedResult<T> | KvorumError {
  try {
    return read();
  } catch (error) {
    if (error instanceof KvorumError) return error;
    throw error;
  }
}
