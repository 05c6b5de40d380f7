import type { Clock } from "../../lib/platform/index.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { CacheAdmissionFilter } from "../../lib/util/collections/admission-filter.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type Answer,
  type Answers,
  DEFAULT_QUERY_WAIT_MS,
  type FetchedAnswer,
  type LastAnswer,
  MAX_SMALL_LOOKUP_ROWS,
  type Question,
  type ReadResponse,
  toFetchedAnswer,
} from "../../model/index.ts";
import { CachedReads, type CachedReadsOptions } from "./cached/cached-reads.ts";
import { type Entry, EntryTable, type NumberedAnswer } from "./entries.ts";
import { AnswerLease, type AnswerLeaseOptions } from "./lease.ts";
import {
  FIRST_REFETCH_DELAY_MS,
  LARGE_ANSWER_REUSE_MS,
  REPEAT_WINDOW_MS,
  SERVER_ANSWER_BYTES_FACTOR,
} from "./limits.ts";
import { HeldLists, type ListCall } from "./lists/held-lists.ts";
import { SharedQueries } from "./lists/shared-queries.ts";
import { type PermissionSource, PermissionWatches } from "./permissions.ts";

export interface AnswerStoreOptions {
  readonly clock: Clock;
  readonly isServer: boolean;
  /** The wait of a blocking query that specifies none. */
  readonly defaultWaitMs?: number;
  readonly isOutage: Answers["isOutage"];
  /** Absent if no server can track answers, as during a migration from Consul. */
  readonly servers: Omit<AnswerLeaseOptions, "clock"> | undefined;
  /** Absent without ACLs, and without `servers`. */
  readonly permissions?: PermissionSource | undefined;
}

/** Keeps the answers to an agent's stale reads. See the README for the rules. */
export class AnswerStore implements Answers, Disposable {
  readonly isOutage: Answers["isOutage"];
  readonly #clock: Clock;
  readonly #entries: EntryTable;
  readonly #lease: AnswerLease | undefined;
  /** Set on a server. */
  readonly #repeats: CacheAdmissionFilter | undefined;
  readonly #permissions: PermissionWatches | undefined;
  readonly #lists: HeldLists;
  readonly #queries: SharedQueries;
  #fetchCount = 0;

  constructor(options: AnswerStoreOptions) {
    const { clock, isServer, isOutage, servers, defaultWaitMs = DEFAULT_QUERY_WAIT_MS } = options;
    this.#lists = new HeldLists(clock);
    this.#queries = new SharedQueries({
      clock,
      defaultWaitMs,
      read: (call) => this.#lists.read(call),
    });
    this.isOutage = isOutage;
    this.#clock = clock;
    this.#repeats = isServer && servers ? new CacheAdmissionFilter() : undefined;
    this.#entries = new EntryTable(isServer ? SERVER_ANSWER_BYTES_FACTOR : 1, (token) =>
      this.#permissions?.use(token),
    );
    this.#permissions =
      options.permissions && new PermissionWatches(clock, options.permissions, this);
    const invalidate = (entry: Entry | undefined): void =>
      entry?.invalidate(this.#lease?.currentAt ?? 0);
    const listener = {
      invalidate: (id: number) => invalidate(this.#entries.getById(id)),
      invalidateAll: () => {
        for (const entry of this.#entries.list()) invalidate(entry);
      },
    };
    this.#lease = servers && new AnswerLease({ ...servers, clock }, listener);
  }

  isTrusted(maxStaleMs: number): boolean {
    const now = this.#clock.now();
    return this.#lease?.check(now) === true && now - this.#lease.currentAt <= maxStaleMs;
  }

  find<T>(question: Question<T>): Answer<T> | undefined {
    const entry = this.#entries.get(question);
    if (entry?.answer === undefined) return undefined;
    if (entry.isTracked && this.isTrusted(question.maxStaleMs)) return this.#toAnswer(entry);
    const isLarge = question.asker === "dns" && entry.answer.rows > MAX_SMALL_LOOKUP_ROWS;
    const reuseMs = Math.max(question.reuseMs, isLarge ? LARGE_ANSWER_REUSE_MS : 0);
    const isRecent = this.#clock.now() - entry.receivedAt < reuseMs;
    return isRecent ? { ...this.#toAnswer<T>(entry), watch: undefined } : undefined;
  }

  admits(question: Question<unknown>): boolean {
    if (this.#repeats === undefined || this.#lease?.hasUncoveredChange === true) return true;
    if (this.#repeats.isRepeat(question.key, this.#clock.now(), REPEAT_WINDOW_MS)) return true;
    // A kept answer must not fall behind one that bypasses the store.
    return this.#entries.get(question) !== undefined;
  }

  async refresh<T>(question: Question<T>): Promise<Answer<T>> {
    const lease = this.#lease;
    const known = this.#entries.get(question);
    if (known !== undefined) known.askedAt = this.#clock.now();
    const needsLease = known?.isTracked === true || lease?.hasUncoveredChange === true;
    if (lease !== undefined && needsLease && !this.isOutage()) {
      const isConfirmed = await lease.confirm();
      const isRecent = this.#clock.now() - lease.currentAt <= question.maxStaleMs;
      if (isConfirmed && isRecent && known?.isTracked === true) {
        known.askedAt = Number.NEGATIVE_INFINITY;
        return this.#toAnswer(known);
      }
    }
    const entry = this.#entries.get(question) ?? this.#entries.add(question);
    if (question.asker === "http")
      return toFetchedAnswer((await this.#fetch(entry, question)).answer as FetchedAnswer<T>);
    // A fetch that began before this lookup may lack something that the agent has shown since.
    const firstUsable = this.#fetchCount + 1;
    for (;;) {
      const fetched = await this.#joinOrFetch(entry, question);
      if (fetched.number >= firstUsable) return toFetchedAnswer(fetched.answer as FetchedAnswer<T>);
      const kept = this.find(question);
      if (kept !== undefined) return kept;
    }
  }

  findLast<T>(question: Question<T>): LastAnswer<T> | undefined {
    const entry = this.#entries.get(question);
    return entry?.answer && this.#toLastAnswer(entry);
  }

  listRelated<T>(question: Question<T>): ReadonlyMap<string, LastAnswer<T>> {
    const related = new Map<string, LastAnswer<T>>();
    for (const entry of this.#entries.listGroup(question))
      if (entry.answer !== undefined) related.set(entry.questionKey, this.#toLastAnswer(entry));
    return related;
  }

  /** Resolves when no server tracks the answer any more. Returns `undefined` if none does now. */
  waitForInvalidation(question: Question<unknown>): Promise<void> | undefined {
    const entry = this.#entries.get(question);
    return entry?.isTracked ? new Promise((resolve) => void entry.watch(resolve)) : undefined;
  }

  /** Returns the reads with `?cached`, whose answers are entries of this store. */
  openCachedReads(options: CachedReadsOptions): CachedReads {
    return new CachedReads(this.#clock, this.#entries, options);
  }

  /** Discards those answers of a token for which no server vouches. */
  discardUntracked(token: string): void {
    this.#entries.deleteIf((entry) => entry.token === token && !entry.isTracked);
  }

  /** Reads a list from the servers, with as few requests and rows as possible. */
  readList(call: ListCall): Promise<ReadResponse<unknown>> {
    return call.request.options.minIndex > 0 ? this.#queries.wait(call) : this.#lists.read(call);
  }

  /** Makes the next answers include a write that the servers have just accepted from this agent. */
  recordOwnChange(): void {
    this.#lease?.recordOwnChange();
  }

  [Symbol.dispose](): void {
    this.#permissions?.[Symbol.dispose]();
    this.#lease?.[Symbol.dispose]();
    this.#lists[Symbol.dispose]();
  }

  /** Waits for the running fetch. Starts another if there is none, or if that one is late. */
  #joinOrFetch(entry: Entry, question: Question<unknown>): Promise<NumberedAnswer> {
    const running = entry.fetch;
    const now = this.#clock.now();
    if (running !== undefined && now < running.retryAt) return running.result;
    const started = this.#fetch(entry, question);
    const result = running === undefined ? started : Promise.race([running.result, started]);
    const retryDelayMs = running === undefined ? FIRST_REFETCH_DELAY_MS : 2 * running.retryDelayMs;
    entry.fetch = { result, retryDelayMs, retryAt: now + retryDelayMs };
    const end = (): void => {
      if (entry.fetch?.result === result) entry.fetch = undefined;
    };
    result.then(end, end);
    return result;
  }

  async #fetch(entry: Entry, question: Question<unknown>): Promise<NumberedAnswer> {
    const number = ++this.#fetchCount;
    const { id, version } = entry;
    // A question that is asked only once costs the server no memory.
    const isRepeated = this.#repeats !== undefined || entry.receivedAt !== Number.NEGATIVE_INFINITY;
    const tracker = isRepeated ? this.#lease?.tracker : undefined;
    const requestedAt = this.#clock.now();
    entry.askedAt = requestedAt;
    const answer = await asPromise(() =>
      question.fetch(tracker ? { tracker, id } : undefined),
    ).catch((error) => {
      const isRefused = error instanceof KvorumError && error.code === "permission-denied";
      if (isRefused) this.#entries.deleteIf(({ token }) => token === question.token);
      throw error;
    });
    const isTracked = answer.meta?.isTracked === true;
    if (isRepeated && !isTracked) this.#lease?.renewIfDue();
    if (this.#entries.getById(id) !== entry) return { answer, number };
    // Responses to overlapping fetches can arrive out of order.
    if (entry.receivedAt > requestedAt && getIndex(entry.answer) > getIndex(answer))
      return { answer, number };
    // HTTP has no use for an answer that no server tracks.
    const isKept = answer.isSingleUse !== true && (isTracked || question.asker === "dns");
    const previous = entry.answer;
    entry.notify();
    entry.answer = isKept ? answer : undefined;
    entry.isTracked = isKept && isTracked && entry.version === version;
    entry.askedAt = Number.NEGATIVE_INFINITY;
    entry.receivedAt = this.#clock.now();
    entry.currentAt = entry.receivedAt - (answer.meta?.lastContactMs ?? 0);
    // An unchanged result need not be measured again.
    if (getIndex(previous) !== getIndex(entry.answer) || previous?.rows !== entry.answer?.rows)
      this.#entries.place(entry, question.asker);
    return { answer, number };
  }

  #toAnswer<T>(entry: Entry): Answer<T> {
    // The cast is safe because a key names one question, whose answers have one type.
    const { value, rows, meta } = entry.answer as FetchedAnswer<T>;
    return { value, rows, meta, stalenessMs: this.#getStalenessMs(entry), watch: entry.watch };
  }

  #toLastAnswer<T>(entry: Entry): LastAnswer<T> {
    return { ...this.#toAnswer<T>(entry), askedAt: entry.askedAt };
  }

  #getStalenessMs({ isTracked, currentAt }: Entry): number {
    const confirmedAt = isTracked ? (this.#lease?.currentAt ?? currentAt) : currentAt;
    return this.#clock.now() - Math.max(currentAt, confirmedAt);
  }
}

function getIndex(answer: FetchedAnswer<unknown> | undefined): number {
  return answer?.meta?.dataIndex ?? answer?.meta?.index ?? 0;
}
