import { assertNever } from "../../lib/util/assert.ts";
import { createChildAbortController } from "../../lib/util/async/abort.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type {
  WatchCheckpoint,
  WatchEffect,
  WatchEvent,
  WatchQuery,
  WatchStateMachine,
} from "./core/index.ts";

const HANDLER_RETRY_MIN_MS = 1_000;
/** `status` reports a failing handler at a retry, so a longer pause would delay that. */
const HANDLER_RETRY_MAX_MS = 15_000;

/** The input to a handler: the result as a value and as compact JSON, with its index. */
export interface WatchHandlerInput {
  readonly index: string;
  readonly value: JsonValue;
  readonly text: string;
}

/** The I/O that a watch depends on. */
export interface WatchDeps {
  /** Queries the agent, without blocking if `index` is `undefined`. Rejects with `KvorumError`. */
  ask(
    question: WatchQuery,
    options: { readonly index: string | undefined; readonly signal: AbortSignal },
  ): Promise<{ value: JsonValue; index: string; version?: number }>;
  /** Runs the handler and waits for it. A rejected state is retried, and `end` stops the watch. */
  handle(change: WatchHandlerInput, signal: AbortSignal): Promise<"handled" | "rejected" | "end">;
  remember(seen: WatchCheckpoint): Promise<void>;
  /** Resolves after `ms` or when the signal aborts. */
  pause(ms: number, signal: AbortSignal): Promise<void>;
  /** Reports a failed query and the delay before the retry. */
  failed(error: KvorumError, retryInMs: number): void;
  /** Runs after the core has taken an event. `error` is set while the last query has failed. */
  stepped?(error: KvorumError | undefined): void;
}

/**
 * Runs a watch until the signal aborts or the handler stops it. Retries on `KvorumError` and
 * rejects on any other error.
 */
export async function runWatch(
  core: WatchStateMachine,
  question: WatchQuery,
  deps: WatchDeps,
  signal: AbortSignal,
): Promise<void> {
  let lastError: KvorumError | undefined;
  const ask = async (index: string | undefined): Promise<WatchEvent> => {
    try {
      return { kind: "answered", ...(await deps.ask(question, { index, signal })) };
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      lastError = error;
      return { kind: "failed" };
    }
  };
  const wait = async (ms: number, hasFailed: boolean): Promise<WatchEvent> => {
    if (hasFailed && lastError !== undefined) deps.failed(lastError, ms);
    await deps.pause(ms, signal);
    return { kind: "waited" };
  };
  using retries = new HandlerRetries(deps, signal);
  const perform = async (effect: WatchEffect): Promise<WatchEvent | undefined | "end"> => {
    switch (effect.kind) {
      case "ask":
        return retries.race(() => ask(effect.index));
      case "wait":
        return retries.race(() => wait(effect.ms, effect.failed));
      case "handle": {
        const outcome = await deps.handle(effect, signal);
        // An aborted run does not count as handled, so a state is delivered again.
        if (outcome === "end" || signal.aborted) return "end";
        if (core.retriesHandler) retries.record(outcome);
        return { kind: outcome };
      }
      case "remember":
        await deps.remember(effect.seen);
        return undefined;
      default:
        return assertNever(effect);
    }
  };
  let next: WatchEvent = { kind: "begin" };
  while (!signal.aborted) {
    const effects = core.step(next);
    if (next.kind === "answered") lastError = undefined;
    deps.stepped?.(lastError);
    for (const effect of effects) {
      if (signal.aborted && effect.kind !== "remember") return;
      const event = await perform(effect);
      if (event === "end") return;
      if (event !== undefined) next = event;
    }
  }
}

/**
 * Times the retries of a failed handler. The watch keeps querying meanwhile, because the next change
 * may be the one that repairs the handler's input.
 */
class HandlerRetries implements Disposable {
  readonly #deps: Pick<WatchDeps, "pause">;
  readonly #signal: AbortSignal;
  readonly #backoff = new Backoff(HANDLER_RETRY_MIN_MS, HANDLER_RETRY_MAX_MS);
  #timer: AbortController | undefined;
  #due: Promise<WatchEvent> | undefined;
  /** The query or pause in progress, which outlasts a retry. */
  #step: Promise<WatchEvent> | undefined;

  constructor(deps: Pick<WatchDeps, "pause">, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Schedules a retry after a failure, and ends the backoff after a success. */
  record(outcome: "handled" | "rejected"): void {
    this[Symbol.dispose]();
    if (outcome === "handled") {
      this.#backoff.reset();
      return;
    }
    const ms = this.#backoff.nextMs();
    this.#timer = createChildAbortController(this.#signal);
    this.#due = this.#deps.pause(ms, this.#timer.signal).then(() => ({ kind: "retry" }));
  }

  /** Starts a step unless one is in progress. Returns its event, or `retry` if that is due first. */
  async race(start: () => Promise<WatchEvent>): Promise<WatchEvent> {
    this.#step ??= start();
    const event = await Promise.race([this.#step, this.#due ?? this.#step]);
    if (event.kind !== "retry") this.#step = undefined;
    return event;
  }

  /** Cancels the scheduled retry. */
  [Symbol.dispose](): void {
    this.#timer?.abort();
    this.#due = undefined;
  }
}
