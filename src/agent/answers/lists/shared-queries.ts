import type { Clock } from "../../../lib/platform/index.ts";
import { CancelledError } from "../../../lib/util/errors.ts";
import type { ReadResponse } from "../../../model/index.ts";
import { getListKey, type ListCall } from "./held-lists.ts";
import { copyResponse, isSingleUse } from "./kept-pages.ts";

type Response = ReadResponse<unknown>;

export interface SharedQueriesOptions {
  readonly clock: Clock;
  /** The wait of a blocking query that specifies none. */
  readonly defaultWaitMs: number;
  readonly read: (call: ListCall) => Promise<Response>;
}

interface Caller {
  readonly call: ListCall;
  readonly deadline: number;
  readonly resolve: (response: Response | Promise<Response>) => void;
  readonly reject: (error: unknown) => void;
  /** The number of requests that the query had sent when the caller joined it. */
  readonly joinedAfter: number;
}

interface SharedQuery {
  readonly key: string;
  /** In order of arrival, and therefore of deadline. */
  readonly callers: Set<Caller>;
  requests: number;
  cancel: (() => void) | undefined;
}

/**
 * Sends one blocking query for all callers with the same question, token and options.
 *
 * A caller gets only the response to a request that was sent after it had asked, so every
 * consistency mode keeps its guarantees. Those that have joined a waiting query therefore share a
 * second request when it wakes.
 */
export class SharedQueries {
  readonly #options: SharedQueriesOptions;
  readonly #queries = new Map<string, SharedQuery>();

  constructor(options: SharedQueriesOptions) {
    this.#options = options;
  }

  wait(call: ListCall): Promise<Response> {
    const { clock, defaultWaitMs } = this.#options;
    const key = getQueryKey(call);
    const running = this.#queries.get(key);
    const query = running ?? { key, callers: new Set(), requests: 0, cancel: undefined };
    const deadline = clock.now() + (call.request.options.maxWaitMs || defaultWaitMs);
    return new Promise((resolve, reject) => {
      const caller = { call, deadline, resolve, reject, joinedAfter: query.requests };
      query.callers.add(caller);
      if (running === undefined) {
        this.#queries.set(key, query);
        this.#send(query, call);
      }
      call.onCancel?.(() => {
        if (!query.callers.delete(caller)) return;
        reject(new CancelledError());
        if (query.callers.size > 0) return;
        if (this.#queries.get(key) === query) this.#queries.delete(key);
        query.cancel?.();
      });
    });
  }

  #send(query: SharedQuery, call: ListCall): void {
    const { clock, defaultWaitMs, read } = this.#options;
    const { minIndex, maxWaitMs } = call.request.options;
    const number = ++query.requests;
    const timeoutAt = clock.now() + (maxWaitMs || defaultWaitMs);
    const listCovered = (): Caller[] =>
      [...query.callers].filter(({ joinedAfter }) => joinedAfter < number);
    const onCancel = (cancel: () => void): void => {
      query.cancel = cancel;
      if (query.callers.size === 0) cancel();
    };
    read({ ...call, onCancel }).then(
      (response) => {
        const now = clock.now();
        const isTimeout = minIndex > 0 && response.meta.index === minIndex && now >= timeoutAt;
        const due = listCovered().filter(({ deadline }) => !isTimeout || deadline <= now);
        this.#respond(query, due, response);
        this.#continue(query, isTimeout);
      },
      (error: unknown) => {
        for (const caller of listCovered()) {
          query.callers.delete(caller);
          caller.reject(error);
        }
        this.#continue(query, true);
      },
    );
  }

  #respond({ callers }: SharedQuery, due: readonly Caller[], response: Response): void {
    if (due.length === 0) response.more?.[Symbol.dispose]();
    for (const [at, caller] of due.entries()) {
      callers.delete(caller);
      if (!isSingleUse(response)) caller.resolve(copyResponse(response));
      else caller.resolve(at === 0 ? response : this.#options.read(withWait(caller.call, 0)));
    }
  }

  /** Sends the next request for the remaining callers. Unless it `mayBlock`, they are all due. */
  #continue(query: SharedQuery, mayBlock: boolean): void {
    const [oldest] = query.callers;
    // A caller that asks from now on has not waited through the change.
    if (this.#queries.get(query.key) === query && (oldest === undefined || !mayBlock))
      this.#queries.delete(query.key);
    if (oldest === undefined) return;
    const remainingMs = Math.ceil(oldest.deadline - this.#options.clock.now());
    this.#send(query, withWait(oldest.call, mayBlock ? Math.max(1, remainingMs) : 0));
  }
}

function getQueryKey(call: ListCall): string {
  const {
    consistency,
    maxStaleMs,
    minIndex,
    maxWaitMs,
    minAppliedIndex,
    floorEpoch,
    acceptsPages,
  } = call.request.options;
  const demands = [consistency, maxStaleMs, minAppliedIndex, floorEpoch, acceptsPages];
  return `${minIndex} ${maxWaitMs} ${demands.join()} ${getListKey(call)}`;
}

/** Returns the call with another wait. With 0, it does not block. */
function withWait(call: ListCall, maxWaitMs: number): ListCall {
  const { options } = call.request;
  const minIndex = maxWaitMs === 0 ? 0 : options.minIndex;
  return { ...call, request: { ...call.request, options: { ...options, minIndex, maxWaitMs } } };
}
