import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { DEFAULT_READ_OPTIONS, type Question, type RpcBackend } from "../../model/index.ts";

/**
 * The first pause while no server tracks the permissions. A tracker takes three reads to set up.
 */
const FIRST_RETRY_DELAY_MS = 100;
/** The pause grows to `acl.token_ttl`, but at least to this. */
const MIN_LONGEST_RETRY_DELAY_MS = 2_000;

export interface PermissionSource {
  readonly backend: Pick<RpcBackend, "call">;
  readonly datacenter: string;
  readonly tokenTtlMs: number;
}

/** The parts of the store that the watches use. */
interface PermissionStore {
  refresh<T>(question: Question<T>): Promise<{ readonly value: T }>;
  /** Resolves when no server tracks the answer any more. Returns `undefined` if none does now. */
  waitForInvalidation(question: Question<unknown>): Promise<void> | undefined;
  /** Discards those answers of a token for which no server vouches. */
  discardUntracked(token: string): void;
}

/**
 * Keeps a token's permissions as a tracked answer, for as long as the store has other answers of
 * that token that it may serve without a server. It discards those when the permissions change,
 * because an outage could otherwise bring a forbidden one back.
 */
export class PermissionWatches implements Disposable {
  readonly #clock: Clock;
  readonly #source: PermissionSource;
  readonly #store: PermissionStore;
  readonly #watches = new Map<string, { users: number; readonly stop: AbortController }>();

  constructor(clock: Clock, source: PermissionSource, store: PermissionStore) {
    this.#clock = clock;
    this.#source = source;
    this.#store = store;
  }

  /** Watches a token until the result is disposed of. Call it before an answer is fetched. */
  use(token: string): Disposable {
    const watch = this.#watches.get(token) ?? { users: 0, stop: new AbortController() };
    this.#watches.set(token, watch);
    if (watch.users++ === 0) runInBackground(this.#watch(token, watch.stop.signal), crashOnBug);
    return {
      [Symbol.dispose]: () => {
        if (--watch.users > 0) return;
        this.#watches.delete(token);
        watch.stop.abort();
      },
    };
  }

  [Symbol.dispose](): void {
    for (const { stop } of this.#watches.values()) stop.abort();
  }

  async #watch(token: string, signal: AbortSignal): Promise<void> {
    const question = this.#createQuestion(token);
    const maxDelayMs = Math.max(MIN_LONGEST_RETRY_DELAY_MS, this.#source.tokenTtlMs);
    // The first read precedes those of the other answers. If it fails, their permissions are
    // unknown.
    let known = (await asPromise(() => question.fetch(undefined)).catch(crashOnBug))?.value;
    for (let attempts = 0; !signal.aborted; attempts++) {
      // If the servers refuse the token, the store itself discards all of its answers.
      const answer = await this.#store.refresh(question).catch(crashOnBug);
      if (signal.aborted) return;
      if (answer !== undefined && !deepEqual(known, answer.value)) {
        known = answer.value;
        this.#store.discardUntracked(token);
      }
      const invalidation = this.#store.waitForInvalidation(question);
      if (invalidation !== undefined) attempts = -1;
      const delayMs = getBackoffMs(Math.max(0, attempts), FIRST_RETRY_DELAY_MS, maxDelayMs);
      await (invalidation ?? sleepUnlessAborted(this.#clock, delayMs, signal));
    }
  }

  #createQuestion(token: string): Question<unknown> {
    const { backend, datacenter } = this.#source;
    return {
      asker: "http",
      key: "permissions",
      token,
      maxStaleMs: Number.POSITIVE_INFINITY,
      reuseMs: 0,
      async fetch(tracking) {
        const options = { ...DEFAULT_READ_OPTIONS, token, consistency: "stale", tracking } as const;
        const { value, meta } = await backend.call("Acl.Resolve", { datacenter, options });
        const { isManagement, rules, services, nodes } = value;
        return { value: [isManagement, rules, services, nodes], rows: 1, meta };
      },
    };
  }
}
