import type { Clock, Logger, Random } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { estimateSize } from "../../lib/util/estimate-size.ts";
import { asPromise } from "../../lib/util/later.ts";
import type { Backend, ReadOptions, RequestOf, ResponseOf } from "../../model/index.ts";
import {
  CACHE_FETCH_WAIT_MS,
  CACHE_QUICK_ANSWER_MS,
  CACHE_QUICK_PAUSE_MS,
  CACHE_REAUTHORIZE_WAIT_MS,
  CACHE_RETRIES_AT_ONCE,
  CACHE_RETRY_MAX_MS,
  CACHE_RETRY_MS,
} from "./limits.ts";

/** The reads that are kept: the first three by blocking queries, the others until they are too old for whoever asks. */
export type CachedMethod = "Catalog.Services" | "Catalog.ServiceNodes" | "Health.ServiceNodes" | "Catalog.Datacenters" | "Query.Execute";

const REFRESHED: ReadonlySet<CachedMethod> = new Set<CachedMethod>(["Catalog.Services", "Catalog.ServiceNodes", "Health.ServiceNodes"]);

export interface EntryOptions {
  /** Must send tokens unchanged: the cache fills in the default token itself. */
  readonly backend: Pick<Backend, "call">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Absent when ACLs are disabled. */
  readonly acl?: CacheAcl | undefined;
}

interface CacheAcl {
  /** Returns the token for requests that carry none. */
  readonly defaultToken: () => string;
  /** How long a response may be served before the servers must authorize its token again. */
  readonly tokenTtlMs: number;
}

interface Waiter {
  minIndex: number;
  readonly settle: (error: Error | undefined) => void;
}

/**
 * One kept answer. `refreshed` ones follow the servers with a blocking query from the first answer until they are closed, and are tried again
 * ever more slowly while nobody answers; others are asked for when somebody wants them.
 */
export class CacheEntry<M extends CachedMethod = CachedMethod> {
  readonly refreshed: boolean;
  /** When it was last asked for; the cache's to set. */
  usedAt: number;
  answer: ResponseOf<M> | undefined;
  index = 0;
  /** When the answer came. */
  fetchedAt = 0;
  /** Since when nobody has answered; `undefined`: the last question was answered. */
  #lostSince: number | undefined;
  readonly #method: M;
  readonly #request: RequestOf<M>;
  readonly #with: EntryOptions;
  readonly #waiters = new Set<Waiter>();
  #asking = false;
  #failures = 0;
  #cancel: (() => void) | undefined;
  #pause: Disposable | undefined;
  #closed = false;
  /** Estimated memory of the request and the response. */
  bytes: number;
  readonly #onResize: (growthBytes: number) => void;
  /** When the servers last authorized the token, or were last asked to. */
  #authorizedAt = 0;
  /** Whether the next query must return immediately, with the token's current permissions. */
  #mustReauthorize = false;
  /** Identifies the latest query. The outcome of an earlier one is ignored. */
  #queryNumber = 0;

  constructor(method: M, request: RequestOf<M>, options: EntryOptions, onResize: (growthBytes: number) => void) {
    this.#onResize = onResize;
    this.bytes = estimateEntryBytes(request, undefined);
    this.#method = method;
    this.#request = request;
    this.#with = options;
    this.refreshed = REFRESHED.has(method);
    this.usedAt = options.clock.now();
  }

  get waitedFor(): boolean {
    return this.#waiters.size > 0;
  }

  /** How long ago the answer was known to be true; milliseconds. */
  get ageMs(): number {
    const now = this.#with.clock.now();
    if (!this.refreshed) return now - this.fetchedAt;
    return this.#lostSince === undefined ? 0 : now - this.#lostSince;
  }

  get needsReauthorization(): boolean {
    const { acl, clock } = this.#with;
    return acl !== undefined && this.answer !== undefined && "options" in this.#request && clock.now() - this.#authorizedAt >= acl.tokenTtlMs;
  }

  /**
   * Reads the response again with the token's current permissions, and rejects if the servers deny
   * the token. Keeps the cached response if they are slow or unavailable.
   */
  async reauthorize(): Promise<void> {
    this.#authorizedAt = this.#with.clock.now();
    if (this.refreshed && !this.#mustReauthorize) {
      this.#mustReauthorize = true;
      this.#queryNumber++;
      if (this.#asking) this.#cancel?.();
      this.#asking = false;
    }
    try {
      await this.#wait(0, CACHE_REAUTHORIZE_WAIT_MS, () => undefined);
    } catch (error) {
      if (this.answer === undefined) throw error;
    }
  }

  /**
   * Resolves when there is an answer with an index above this (0: any that is newer than now), or after `waitMs` when there is any.
   * Rejects as the backend does when a question fails that nobody had an answer to before, or that was asked for `minIndex` 0.
   */
  next(minIndex: number, waitMs: number, onCancel: (cancel: () => void) => void): Promise<void> {
    return this.#wait(minIndex, minIndex > 0 ? waitMs : undefined, onCancel);
  }

  #wait(minIndex: number, waitMs: number | undefined, onCancel: (cancel: () => void) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error: Error | undefined): void => {
        if (!this.#waiters.delete(waiter)) return;
        deadline?.[Symbol.dispose]();
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiter: Waiter = { minIndex, settle };
      const deadline = waitMs !== undefined ? this.#with.clock.after(waitMs, () => this.#late(waiter)) : undefined;
      this.#waiters.add(waiter);
      onCancel(() => settle(new KvorumError("unavailable", "The client has gone")));
      this.#ask();
    });
  }

  close(): void {
    this.#closed = true;
    this.#pause?.[Symbol.dispose]();
    this.#cancel?.();
    for (const { settle } of [...this.#waiters]) settle(new KvorumError("unavailable", "Agent is stopping"));
  }

  /** Out of time: what there is, whatever its index; and when there is nothing yet, the answer that is on its way. */
  #late(waiter: Waiter): void {
    if (this.answer !== undefined) waiter.settle(undefined);
    else waiter.minIndex = 0;
  }

  /** `began`: when the blocking query started whose result this one confirms. */
  #ask(began: number = this.#mustReauthorize ? Number.NEGATIVE_INFINITY : this.#with.clock.now()): void {
    if (this.#asking || this.#closed) return;
    this.#asking = true;
    this.#pause?.[Symbol.dispose]();
    this.#pause = undefined;
    const queryNumber = ++this.#queryNumber;
    const minIndex = this.refreshed && !this.#mustReauthorize ? this.index : 0;
    this.#cancel = undefined;
    const onCancel = (cancel: () => void): void => {
      if (queryNumber === this.#queryNumber) this.#cancel = cancel;
      else cancel();
    };
    asPromise(() => this.#with.backend.call(this.#method, this.#toAsk(minIndex), onCancel)).then(
      (answer) => {
        if (queryNumber !== this.#queryNumber) return;
        if (minIndex === 0 || this.#with.acl === undefined) return this.#answered(answer, began);
        // A blocking query keeps the permissions that it began with, which may be revoked by now.
        this.#mustReauthorize = true;
        this.#asking = false;
        this.#ask(began);
      },
      (error: unknown) => {
        if (queryNumber === this.#queryNumber) this.#failed(error instanceof Error ? error : new KvorumError("internal", messageOf(error)));
      },
    );
  }

  #toAsk(minIndex: number): RequestOf<M> {
    const { options } = this.#request as { readonly options?: ReadOptions };
    if (!this.refreshed || options === undefined) return this.#request;
    // What is kept may be old anyway: any server will do.
    return { ...this.#request, options: { ...options, consistency: "stale", minIndex, maxWaitMs: CACHE_FETCH_WAIT_MS } };
  }

  #answered(answer: ResponseOf<M>, began: number): void {
    if (this.#closed) return;
    const { clock } = this.#with;
    const index = indexOf(answer);
    const same = index === this.index;
    // After a restore indexes may be lower: it begins anew.
    this.index = index < this.index ? 0 : index;
    this.answer = answer;
    this.fetchedAt = clock.now();
    this.#authorizedAt = this.fetchedAt;
    this.#mustReauthorize = false;
    this.#lostSince = undefined;
    this.#failures = 0;
    this.#asking = false;
    for (const { minIndex, settle } of [...this.#waiters]) if (minIndex === 0 || index > minIndex) settle(undefined);
    if (this.refreshed) this.#after(same && clock.now() - began < CACHE_QUICK_ANSWER_MS ? CACHE_QUICK_PAUSE_MS : 0);
    this.#updateSize();
  }

  #updateSize(): void {
    const before = this.bytes;
    this.bytes = estimateEntryBytes(this.#request, this.answer);
    this.#onResize(this.bytes - before);
  }

  #failed(error: Error): void {
    if (this.#closed) return;
    const { clock, random, logger } = this.#with;
    this.#lostSince ??= clock.now();
    this.#failures++;
    this.#asking = false;
    if (error instanceof KvorumError && error.code === "permission-denied") {
      this.answer = undefined;
      this.index = 0;
    }
    const hasAnswer = this.answer !== undefined;
    for (const { minIndex, settle } of [...this.#waiters]) if (minIndex === 0 || !hasAnswer) settle(error);
    if (!hasAnswer) this.#updateSize();
    // Nobody has had an answer yet: whoever asks next asks anew.
    if (!this.refreshed || !hasAnswer) return;
    logger.debug("Kept answer could not be refreshed", { method: this.#method, error: error.message });
    const doubled = CACHE_RETRY_MS * 2 ** Math.min(16, Math.max(0, this.#failures - CACHE_RETRIES_AT_ONCE));
    const pause = Math.min(CACHE_RETRY_MAX_MS, doubled);
    this.#after(pause + random.int(pause));
  }

  #after(ms: number): void {
    this.#pause?.[Symbol.dispose]();
    this.#pause = this.#with.clock.after(ms, () => {
      this.#pause = undefined;
      this.#ask();
    });
  }
}

/** Counts both twice: the request is also the cache key, and the response's JSON is memoized. */
function estimateEntryBytes(request: unknown, response: unknown): number {
  return 2 * (estimateSize(request) + estimateSize(response));
}

/** 0 where answers have none. */
function indexOf(answer: unknown): number {
  const { meta } = (answer ?? {}) as { readonly meta?: { readonly index: number } };
  return meta?.index ?? 0;
}
