// The recent states of one list, which all of its readers share.
import { type Clock, startPageSteps } from "../../../lib/platform/index.ts";
import { LruCache } from "../../../lib/util/collections/lru-cache.ts";
import {
  DEFAULT_READ_OPTIONS,
  LIST_FORMATS,
  type ListMethodName,
  type ListRequest,
} from "../../../model/index.ts";
import { assemblePages } from "../../endpoints/assemble.ts";
import type { ReadHandler } from "../../endpoints/read-handler.ts";
import { READ_HANDLERS } from "../../endpoints/reads.ts";
import { type IndexedResult, PageScan, type StateStore, WatchSet } from "../../state/index.ts";
import type { SharedComparison } from "./compare.ts";
import {
  MAX_LIST_HISTORY_BYTES,
  MAX_RETAINED_LIST_STATES,
  MAX_SHARED_COMPARISONS,
  MAX_WATCHER_DELAY_MS,
  ROWS_PER_LIST_STEP,
  WATCHER_BURST_MS,
  WATCHER_INTERVAL_MS,
} from "./limits.ts";
import { type AnchoredRows, collectListRows, ListState } from "./list-state.ts";

export interface ListQuestion {
  readonly method: ListMethodName;
  readonly request: ListRequest;
}

/** Reads only the indexes of a list, in constant time, and watches the list. */
export function readListIndex(
  state: StateStore,
  { method, request }: ListQuestion,
  watch: WatchSet | undefined,
): IndexedResult<unknown> {
  return getHandler(method)(state, request, watch, PageScan.probe(0), undefined);
}

/** A finished read of a list. */
export interface ListReading {
  /** The indexes at the time of the read. */
  readonly indexes: IndexedResult<unknown>;
  /** Absent if the list is too large to have versions. */
  readonly state: ListState | undefined;
}

export class ListHistory implements Disposable {
  readonly name: string;
  /** The monotonic time of the last request. */
  usedAt = 0;
  readonly comparisons = new LruCache<string, SharedComparison>(MAX_SHARED_COMPARISONS);
  readonly #store: StateStore;
  readonly #clock: Clock;
  readonly #question: ListQuestion;
  /** From the oldest to the newest. */
  #states: ListState[] = [];
  #rows: AnchoredRows = new Map();
  #serial = 0;
  /** A promise while the last read is running. */
  #reading: ListReading | Promise<ListReading> | undefined;
  /** The read that starts when the running one ends. */
  #nextReading: Promise<ListReading> | undefined;
  /** Set until the list changes after the start of the last read. */
  #watch: Disposable | undefined;
  #isTooLarge = false;
  /** The time until which the responses to blocking queries have used up their rate. */
  #busyUntil = Number.NEGATIVE_INFINITY;

  constructor(name: string, store: StateStore, clock: Clock, question: ListQuestion) {
    this.name = name;
    this.#store = store;
    this.#clock = clock;
    // The history outlives the first caller's token, filter and hashes.
    const request = { ...question.request, options: DEFAULT_READ_OPTIONS };
    this.#question = { method: question.method, request };
  }

  get states(): readonly ListState[] {
    return this.#states;
  }

  get isTooLarge(): boolean {
    return this.#isTooLarge;
  }

  /**
   * Returns a read of the present state of the store, which may still be running. Returns
   * `undefined` if a read of an older state is running.
   */
  readPresent(): ListReading | Promise<ListReading> | undefined {
    // The state can be ahead of its watchers between two entries of a batch.
    this.#store.hub.flush();
    if (this.#watch !== undefined) return this.#reading;
    return this.#reading instanceof Promise ? undefined : this.#read();
  }

  /** Resolves with a read that starts after the running one. */
  readNext(): Promise<ListReading> {
    this.#nextReading ??= Promise.resolve(this.#reading).then(() => {
      this.#nextReading = undefined;
      return this.readPresent() ?? this.readNext();
    });
    return this.#nextReading;
  }

  /** Takes a turn to answer a blocking query, and returns the time until that turn. */
  reserveResponse(): number {
    const now = this.#clock.now();
    const turnAt = Math.max(this.#busyUntil, now - WATCHER_BURST_MS) + WATCHER_INTERVAL_MS;
    this.#busyUntil = Math.min(turnAt, now + MAX_WATCHER_DELAY_MS);
    return Math.max(0, this.#busyUntil - now);
  }

  /**
   * Drops the oldest states that exceed the limits, and returns the estimated memory of the rest.
   */
  trim(): number {
    let bytes = this.#states.at(-1)?.rowBytes ?? 0;
    let count = 0;
    let replacedBytes = 0;
    for (const state of this.#states.toReversed()) {
      const stateBytes = state.selectionBytes + replacedBytes;
      const isFull =
        count === MAX_RETAINED_LIST_STATES || bytes + stateBytes > MAX_LIST_HISTORY_BYTES;
      if (isFull && count > 0) break;
      bytes += stateBytes;
      count++;
      replacedBytes = state.replacedBytes;
    }
    if (count < this.#states.length) this.#states = this.#states.slice(-count);
    return bytes;
  }

  [Symbol.dispose](): void {
    this.#watch?.[Symbol.dispose]();
    this.#watch = undefined;
  }

  #read(): ListReading | Promise<ListReading> {
    const watch = new WatchSet();
    const indexes = readListIndex(this.#store, this.#question, watch);
    this.#watch = watch.wait(() => {
      this.#watch = undefined;
    });
    const reading = startPageSteps(this.#clock, this.#addState(indexes));
    // A read that has ended at once has already recorded its result.
    if (reading instanceof Promise) this.#reading = reading;
    return reading;
  }

  *#addState(indexes: IndexedResult<unknown>): Generator<void, ListReading> {
    const { method, request } = this.#question;
    const serial = ++this.#serial;
    const pages = assemblePages(method, this.#scanPages(), { request, view: this.#store });
    const rows = yield* collectListRows(pages, LIST_FORMATS[method], {
      serial,
      previous: this.#rows,
    });
    const state = rows && new ListState(serial, [...rows.values()], this.#states.at(-1));
    this.comparisons.clear();
    this.#isTooLarge = state === undefined;
    this.#rows = rows ?? new Map();
    this.#states = state === undefined ? [] : [...this.#states, state];
    this.#reading = { indexes, state };
    return this.#reading;
  }

  /** Yields the pages of the list. They all come from the state at the time of the first one. */
  *#scanPages(): Generator<unknown> {
    const { method, request } = this.#question;
    let view = this.#store;
    for (let from: string | undefined = ""; from !== undefined; ) {
      const scan = PageScan.pageOfRows(from, ROWS_PER_LIST_STEP);
      const { value } = getHandler(method)(view, request, undefined, scan, undefined);
      from = scan.next;
      if (from !== undefined && view === this.#store) view = view.freeze();
      yield value;
    }
  }
}

function getHandler(method: ListMethodName): ReadHandler<ListMethodName> {
  // The cast is safe because a question's request belongs to its method.
  return READ_HANDLERS[method] as ReadHandler<ListMethodName>;
}
