// Serves the reads that have `?cached` from the entries of the store.
import { type Clock, type RandomSource, waitAtMost } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { CancelledError, KvorumError } from "../../../lib/util/errors.ts";
import { markRecurring } from "../../../lib/util/memoize.ts";
import { collectPages } from "../../../lib/util/page-stream.ts";
import {
  type CacheControl,
  type CachedMethod,
  DEFAULT_MAX_QUERY_WAIT_MS,
  DEFAULT_QUERY_WAIT_MS,
  type FetchedAnswer,
  getMorePages,
  isListMethod,
  isPagedMethod,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  type ReadResponse,
  type RpcBackend,
  streamResponsePages,
} from "../../../model/index.ts";
import type { Entry, EntryTable } from "../entries.ts";
import { CACHED_ANSWER_IDLE_MS, REAUTHORIZATION_WAIT_MS } from "../limits.ts";
import { measurePage, type Page } from "../lists/held-list.ts";
import { copyResponse, KeptPages } from "../lists/kept-pages.ts";
import { CachedQuery } from "./cached-query.ts";

const SWEEP_INTERVAL_MS = 10 * 60_000;

export interface CachedReadsOptions {
  /** It must not add a default token. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly random: RandomSource;
  /** Returns for how long all servers have been silent or without a leader. */
  readonly getOutageMs: () => number;
  /** Absent without ACLs. */
  readonly acl: CacheAcl | undefined;
}

interface CacheAcl {
  readonly getDefaultToken: () => string;
  /** An answer whose permissions the store cannot watch is read again after this time. */
  readonly tokenTtlMs: number;
  /** Reports whether the store watches the permissions that apply in a datacenter. */
  readonly isWatched: (datacenter: string) => boolean;
}

interface CachedResult<T> {
  readonly response: T;
  readonly hit: boolean;
  /** The time since the response was last known to be current. */
  readonly ageMs: number;
}

type Request = { readonly options?: ReadOptions };
type CancelRegistrar = (cancel: () => void) => void;

/** A query runs while its entry exists, or a caller waits for it. */
interface SharedQuery {
  readonly query: CachedQuery;
  users: number;
  usedAt: number;
}

export class CachedReads implements Disposable {
  readonly #clock: Clock;
  readonly #entries: EntryTable;
  readonly #options: CachedReadsOptions;
  readonly #queries = new Map<Entry, SharedQuery>();
  #sweep: Disposable | undefined;

  constructor(clock: Clock, entries: EntryTable, options: CachedReadsOptions) {
    this.#clock = clock;
    this.#entries = entries;
    this.#options = options;
  }

  /** Returns the last response, after a wait if the request blocks. Rejects if there is none. */
  async get<M extends CachedMethod>(
    method: M,
    request: MethodRequest<M>,
    control: CacheControl,
    onCancel: CancelRegistrar,
  ): Promise<CachedResult<MethodResponse<M>>> {
    const { options } = request as Request;
    const shared = this.#open(method, request);
    const { query } = shared;
    shared.users++;
    shared.usedAt = this.#clock.now();
    try {
      const isFollowed = isListMethod(method);
      const { minIndex = 0, maxWaitMs = 0, datacenter = "" } = (isFollowed && options) || {};
      const { maxAgeMs = Number.POSITIVE_INFINITY, mustRevalidate, staleIfErrorMs } = control;
      const isTooOld = !isFollowed && (mustRevalidate || query.ageMs > maxAgeMs);
      let hit = query.answer !== undefined && !isTooOld;
      if (!hit) hit = await fetchOrKeep(query, isFollowed ? 0 : staleIfErrorMs);
      else if (options !== undefined && this.#needsAuthorization(query, isFollowed, datacenter))
        await waitAtMost(this.#clock, REAUTHORIZATION_WAIT_MS, query.fetch().catch(crashOnBug));
      if (query.refusal === undefined && !query.hasChangedSince(minIndex)) {
        hit = false;
        await this.#waitForChange(query, minIndex, maxWaitMs || DEFAULT_QUERY_WAIT_MS, onCancel);
      }
      if (query.answer === undefined)
        throw query.refusal ?? new KvorumError("unavailable", "Agent is stopping");
      // The cast is safe because the key of an entry includes the method.
      const response = copyResponse(query.answer.value as ReadResponse<unknown>);
      // A blocking query fails only many seconds after its server has gone silent.
      const ageMs = Math.max(query.ageMs, isFollowed ? this.#options.getOutageMs() : 0);
      return { response: response as MethodResponse<M>, hit, ageMs };
    } finally {
      release(shared);
    }
  }

  [Symbol.dispose](): void {
    this.#sweep?.[Symbol.dispose]();
    for (const { query } of this.#queries.values()) query[Symbol.dispose]();
  }

  /**
   * A prepared query can have its own token, and another datacenter has its own copy of the ACLs.
   */
  #needsAuthorization(query: CachedQuery, isFollowed: boolean, datacenter: string): boolean {
    const { acl } = this.#options;
    if (acl === undefined || (isFollowed && acl.isWatched(datacenter))) return false;
    return this.#clock.now() - query.fetchedAt >= acl.tokenTtlMs;
  }

  #open(method: CachedMethod, request: object): SharedQuery {
    const { options } = request as Request;
    const { acl, random } = this.#options;
    const token = options === undefined ? "" : options.token || (acl?.getDefaultToken() ?? "");
    const key =
      method + JSON.stringify({ ...request, options: [options?.datacenter, options?.filter] });
    const name = { asker: "cached", key, token } as const;
    const entry = this.#entries.get(name) ?? this.#entries.add(name);
    const known = this.#queries.get(entry);
    if (known !== undefined) return known;
    const authorized =
      options === undefined ? request : { ...request, options: { ...options, token } };
    const query = new CachedQuery({
      clock: this.#clock,
      random,
      isFollowed: isListMethod(method),
      read: (minIndex, signal) => this.#read(method, authorized, minIndex, signal),
      onAnswer: (answer) => {
        if (!this.#queries.has(entry)) return;
        entry.answer = answer;
        this.#entries.place(entry, "cached");
      },
      onRefusal: () => this.#entries.deleteIf((one) => one === entry),
    });
    const shared = { query, users: 1, usedAt: 0 };
    this.#queries.set(entry, shared);
    entry.resources.push({
      [Symbol.dispose]: () => {
        this.#queries.delete(entry);
        release(shared);
      },
    });
    this.#sweep ??= this.#clock.after(SWEEP_INTERVAL_MS, this.#forgetIdle);
    return shared;
  }

  async #read(
    method: CachedMethod,
    request: Request,
    minIndex: number,
    signal: AbortSignal,
  ): Promise<FetchedAnswer<unknown>> {
    // Cached data may be stale anyway, so any server may respond.
    const blocking = { consistency: "stale", minIndex, maxWaitMs: DEFAULT_MAX_QUERY_WAIT_MS };
    const options = {
      ...request.options,
      ...(isListMethod(method) && blocking),
      acceptsPages: true,
    };
    let cancel = (): void => undefined;
    const onAbort = (): void => cancel();
    signal.addEventListener("abort", onAbort);
    try {
      const sent = isPagedMethod(method) ? { ...request, options } : request;
      const response = await this.#options.backend.call(method, sent as never, (onCancel) => {
        cancel = onCancel;
        if (signal.aborted) cancel();
      });
      const { meta } = response as Partial<ReadResponse<unknown>>;
      if (!isPagedMethod(method) || getMorePages(response) === undefined)
        return { value: response, rows: 0, meta };
      const pages = (await collectPages(streamResponsePages(method, response))) as Page[];
      const bytes = pages.reduce((sum, page) => sum + measurePage(markRecurring(page)), 0);
      return { value: { ...response, more: new KeptPages(pages, bytes) }, rows: 0, bytes, meta };
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  }

  #waitForChange(
    query: CachedQuery,
    minIndex: number,
    waitMs: number,
    onCancel: CancelRegistrar,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (settle: () => void): void => {
        timer[Symbol.dispose]();
        listener[Symbol.dispose]();
        settle();
      };
      const timer = this.#clock.after(waitMs, () => end(resolve));
      const listener = query.updates.add(() => {
        if (query.refusal !== undefined || query.hasChangedSince(minIndex)) end(resolve);
      });
      onCancel(() => end(() => reject(new CancelledError())));
    });
  }

  readonly #forgetIdle = (): void => {
    const oldest = this.#clock.now() - CACHED_ANSWER_IDLE_MS;
    this.#entries.deleteIf((entry) => (this.#queries.get(entry)?.usedAt ?? Infinity) <= oldest);
    const isEmpty = this.#queries.size === 0;
    this.#sweep = isEmpty ? undefined : this.#clock.after(SWEEP_INTERVAL_MS, this.#forgetIdle);
  };
}

function release(shared: SharedQuery): void {
  if (--shared.users === 0) shared.query[Symbol.dispose]();
}

/** Fetches the answer. Resolves with true if that fails, but the last one is young enough. */
async function fetchOrKeep(query: CachedQuery, maxAgeMs: number): Promise<boolean> {
  try {
    await query.fetch();
    return false;
  } catch (error) {
    if (query.answer === undefined || maxAgeMs === 0 || query.ageMs > maxAgeMs) throw error;
    return true;
  }
}
