import type { Clock, Logger, RandomSource } from "../../lib/platform/index.ts";
import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { CancelledError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import {
  type CachedMethod,
  DEFAULT_MAX_QUERY_WAIT_MS,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  RPC_METHODS,
  type RpcBackend,
} from "../../model/index.ts";
import { CACHE_REAUTHORIZE_WAIT_MS } from "./limits.ts";

/**
 * If a blocking query returns unchanged data within this time, the cache assumes that the query did
 * not block and delays the next query.
 */
const CACHE_MIN_BLOCKING_TIME_MS = 100;
const CACHE_REFRESH_THROTTLE_MS = 1_000;
/**
 * Backoff after a failed query: a fixed delay for the first retries, then doubling up to one
 * minute, plus up to 100% jitter. Matches Consul.
 */
const CACHE_RETRY_MS = 250;
const CACHE_RETRIES_BEFORE_BACKOFF = 3;
const CACHE_RETRY_MAX_MS = 60_000;

export interface CacheEntryOptions {
  /** The RPC backend. It must not add a default token, because the cache does that itself. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  /** Absent when ACLs are disabled. */
  readonly acl?: CacheAcl | undefined;
}

interface CacheAcl {
  /** Returns the ACL token to use for requests that do not specify a token. */
  readonly defaultToken: () => string;
  /**
   * How long a cached response may be served before the servers must reauthorize the request's ACL
   * token.
   */
  readonly tokenTtlMs: number;
}

interface Waiter {
  minIndex: number;
  readonly settle: (error: Error | undefined) => void;
}

/**
 * One cached response. A `refreshed` entry runs blocking queries from its first response until it
 * is closed, and retries with backoff while the servers are unreachable. Other entries are fetched
 * on demand.
 */
export class CacheEntry<M extends CachedMethod = CachedMethod> {
  readonly refreshed: boolean;
  /** Time of the last access. Set by the cache. */
  usedAt: number;
  response: MethodResponse<M> | undefined;
  index = 0;
  /** The highest index that a restore has since lowered. */
  #discardedIndex = 0;
  /** Time at which the response arrived. */
  fetchedAt = 0;
  /** The time at which queries started to fail, or `undefined` if the last query succeeded. */
  #failingSince: number | undefined;
  readonly #method: M;
  readonly #request: MethodRequest<M>;
  readonly #options: CacheEntryOptions;
  readonly #waiters = new Set<Waiter>();
  #fetching = false;
  #failures = 0;
  #cancel: (() => void) | undefined;
  #retryTimer: Disposable | undefined;
  #closed = false;
  /** Estimated memory of the request and the response. */
  bytes: number;
  readonly #onResize: (growthBytes: number) => void;
  /** Time of the last attempt to authorize the token, whether or not the attempt succeeded. */
  #authorizedAt = 0;
  /**
   * Whether the next query must be non-blocking, so that the servers recheck the ACL token
   * immediately.
   */
  #mustReauthorize = false;
  /** The sequence number of the latest query. Results of earlier queries are ignored. */
  #queryNumber = 0;

  constructor(
    method: M,
    request: MethodRequest<M>,
    options: CacheEntryOptions,
    onResize: (growthBytes: number) => void,
  ) {
    this.#onResize = onResize;
    this.bytes = estimateEntryBytes(request, undefined);
    this.#method = method;
    this.#request = request;
    this.#options = options;
    this.refreshed = RPC_METHODS[method].agentCache === "refreshed";
    this.usedAt = options.clock.now();
  }

  get waitedFor(): boolean {
    return this.#waiters.size > 0;
  }

  /** Milliseconds since the response was last known to be current. */
  get ageMs(): number {
    const now = this.#options.clock.now();
    if (!this.refreshed) return now - this.fetchedAt;
    return this.#failingSince === undefined ? 0 : now - this.#failingSince;
  }

  get needsReauthorization(): boolean {
    const { acl, clock } = this.#options;
    return (
      acl !== undefined &&
      this.response !== undefined &&
      "options" in this.#request &&
      clock.now() - this.#authorizedAt >= acl.tokenTtlMs
    );
  }

  /**
   * Reads the response again with the token's current permissions, and rejects if the servers deny
   * the token. Keeps the cached response if they are slow or unavailable.
   */
  async reauthorize(): Promise<void> {
    this.#authorizedAt = this.#options.clock.now();
    if (this.refreshed && !this.#mustReauthorize) {
      this.#mustReauthorize = true;
      this.#queryNumber++;
      if (this.#fetching) this.#cancel?.();
      this.#fetching = false;
    }
    try {
      await this.#wait(0, CACHE_REAUTHORIZE_WAIT_MS, () => undefined);
    } catch (error) {
      if (this.response === undefined) throw error;
    }
  }

  /** Reports whether the response differs from the one that a client got with `minIndex`. */
  hasChangedSince(minIndex: number): boolean {
    if (minIndex === 0 || this.index > minIndex) return true;
    return this.index < minIndex && minIndex <= this.#discardedIndex;
  }

  /**
   * Waits for a response that has changed since `minIndex`, or for the next response if `minIndex` is
   * 0. If a response is already cached, a wait with a nonzero `minIndex` ends after `waitMs`. A
   * failed query rejects the promise only if nothing is cached or `minIndex` is 0.
   */
  next(minIndex: number, waitMs: number, onCancel: (cancel: () => void) => void): Promise<void> {
    return this.#wait(minIndex, minIndex > 0 ? waitMs : undefined, onCancel);
  }

  #wait(
    minIndex: number,
    waitMs: number | undefined,
    onCancel: (cancel: () => void) => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error: Error | undefined): void => {
        if (!this.#waiters.delete(waiter)) return;
        deadline?.[Symbol.dispose]();
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiter: Waiter = { minIndex, settle };
      const deadline =
        waitMs !== undefined
          ? this.#options.clock.after(waitMs, () => this.#onWaitTimeout(waiter))
          : undefined;
      this.#waiters.add(waiter);
      onCancel(() => settle(new CancelledError()));
      this.#fetch();
    });
  }

  close(): void {
    this.#closed = true;
    this.#retryTimer?.[Symbol.dispose]();
    this.#cancel?.();
    for (const { settle } of [...this.#waiters])
      settle(new KvorumError("unavailable", "Agent is stopping"));
  }

  /**
   * Handles a waiter's timeout. If a response is cached, the waiter receives it regardless of its
   * index. Otherwise the waiter keeps waiting for the in-flight query.
   */
  #onWaitTimeout(waiter: Waiter): void {
    if (this.response !== undefined) waiter.settle(undefined);
    else waiter.minIndex = 0;
  }

  /**
   * Starts a query unless one is in flight. If the new query only reauthorizes the result of an
   * earlier blocking query, `began` is the start time of the earlier query.
   */
  #fetch(
    began: number = this.#mustReauthorize ? Number.NEGATIVE_INFINITY : this.#options.clock.now(),
  ): void {
    if (this.#fetching || this.#closed) return;
    this.#fetching = true;
    this.#retryTimer?.[Symbol.dispose]();
    this.#retryTimer = undefined;
    const queryNumber = ++this.#queryNumber;
    const minIndex = this.refreshed && !this.#mustReauthorize ? this.index : 0;
    this.#cancel = undefined;
    const onCancel = (cancel: () => void): void => {
      if (queryNumber === this.#queryNumber) this.#cancel = cancel;
      else cancel();
    };
    asPromise(() =>
      this.#options.backend.call(this.#method, this.#buildRequest(minIndex), onCancel),
    ).then(
      (response) => {
        if (queryNumber !== this.#queryNumber) return;
        if (minIndex === 0 || this.#options.acl === undefined)
          return this.#onResponse(response, began);
        // Reauthorize the token, because its permissions may have been revoked while the query was
        // blocked.
        this.#mustReauthorize = true;
        this.#fetching = false;
        this.#fetch(began);
      },
      (error: unknown) => {
        if (queryNumber === this.#queryNumber)
          this.#onError(
            error instanceof Error ? error : new KvorumError("internal", getErrorMessage(error)),
          );
      },
    );
  }

  #buildRequest(minIndex: number): MethodRequest<M> {
    const { options } = this.#request as { readonly options?: ReadOptions };
    if (!this.refreshed || options === undefined) return this.#request;
    // Cached data may be stale anyway, so any server may respond.
    return {
      ...this.#request,
      options: { ...options, consistency: "stale", minIndex, maxWaitMs: DEFAULT_MAX_QUERY_WAIT_MS },
    };
  }

  #onResponse(response: MethodResponse<M>, began: number): void {
    if (this.#closed) return;
    const { clock } = this.#options;
    const index = getResponseIndex(response);
    const same = index === this.index;
    if (index < this.index) this.#discardedIndex = Math.max(this.#discardedIndex, this.index);
    this.index = index;
    this.response = response;
    this.fetchedAt = clock.now();
    this.#authorizedAt = this.fetchedAt;
    this.#mustReauthorize = false;
    this.#failingSince = undefined;
    this.#failures = 0;
    this.#fetching = false;
    for (const { minIndex, settle } of [...this.#waiters])
      if (this.hasChangedSince(minIndex)) settle(undefined);
    if (this.refreshed)
      this.#scheduleFetch(
        same && clock.now() - began < CACHE_MIN_BLOCKING_TIME_MS ? CACHE_REFRESH_THROTTLE_MS : 0,
      );
    this.#updateSize();
  }

  #updateSize(): void {
    const before = this.bytes;
    this.bytes = estimateEntryBytes(this.#request, this.response);
    this.#onResize(this.bytes - before);
  }

  #onError(error: Error): void {
    if (this.#closed) return;
    const { clock, random, logger } = this.#options;
    this.#failingSince ??= clock.now();
    this.#failures++;
    this.#fetching = false;
    if (error instanceof KvorumError && error.code === "permission-denied") {
      this.response = undefined;
      this.index = 0;
    }
    const hasResponse = this.response !== undefined;
    for (const { minIndex, settle } of [...this.#waiters])
      if (minIndex === 0 || !hasResponse) settle(error);
    if (!hasResponse) this.#updateSize();
    // Without a cached response there is nothing to refresh. The next caller starts a new query.
    if (!this.refreshed || !hasResponse) return;
    logger.debug("Failed to refresh cached response", {
      method: this.#method,
      error: error.message,
    });
    const doublings = this.#failures - CACHE_RETRIES_BEFORE_BACKOFF;
    const pause = getBackoffMs(doublings, CACHE_RETRY_MS, CACHE_RETRY_MAX_MS);
    this.#scheduleFetch(pause + random.int(pause));
  }

  #scheduleFetch(ms: number): void {
    this.#retryTimer?.[Symbol.dispose]();
    this.#retryTimer = this.#options.clock.after(ms, () => {
      this.#retryTimer = undefined;
      this.#fetch();
    });
  }
}

/**
 * Estimates an entry's memory. The request counts twice because it is also the cache key, and the
 * response counts twice because its JSON is memoized.
 */
function estimateEntryBytes(request: unknown, response: unknown): number {
  return 2 * (estimateSizeBySampling(request) + estimateSizeBySampling(response));
}

/** Returns the response's index, or 0 if it has none. */
function getResponseIndex(response: unknown): number {
  const { meta } = (response ?? {}) as { readonly meta?: { readonly index: number } };
  return meta?.index ?? 0;
}
