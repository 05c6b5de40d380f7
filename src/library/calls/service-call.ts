import type { MonotonicClock } from "../../api/client/index.ts";
import { createTimeoutSignal } from "../../lib/platform/dial/index.ts";
import { getUnreachedHost } from "../../lib/platform/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { Backend, Balancer } from "./balancer.ts";
import type { HedgeBudget, HedgeUse } from "./hedge-budget.ts";
import type { RetryBudget } from "./retry-budget.ts";

export interface RetryOptions {
  /** The maximum number of attempts that may reach an instance. Defaults to 3. */
  readonly maxAttempts?: number | undefined;
  /**
   * A GET or HEAD that has no response after this time also tries another instance. Defaults to 2
   * seconds, and `Infinity` turns hedging off. Any other idempotent call is hedged only if the call
   * itself sets this option.
   */
  readonly hedgeAfterMs?: number | undefined;
}

/** The state that all calls to a service share. */
export interface CallContext<I> {
  readonly balancer: Balancer<I>;
  readonly budget: RetryBudget;
  readonly hedges: HedgeBudget;
  readonly clock: MonotonicClock;
  readonly defaults: RetryOptions;
  createNoInstanceError(): Error;
}

/** The protocol's part of a call. */
interface CallRequest<I, T> {
  readonly options: RetryOptions;
  readonly signal: AbortSignal | undefined;
  readonly isHedged: boolean;
  /** Reports whether a failed attempt can be repeated. An unsent one had no connection. */
  mayRepeat(failure: { readonly isUnsent: boolean }): boolean;
  /**
   * Makes one attempt, which must reject when the call's signal aborts. Must not throw. `discarded`
   * aborts at the end of the call, unless the caller receives this attempt's result.
   */
  send(instance: I, discarded: AbortSignal): Promise<T>;
  /** Reports whether the instance caused an error. Any other error ends the call. */
  isFailure(error: unknown): boolean;
  /** Reports whether a result says that the instance is unavailable. */
  isRefusal(value: T): boolean;
  /** Reports whether a result counts against the instance, although it is not retried. */
  isServerError(value: T): boolean;
}

const DEFAULT_MAX_ATTEMPTS = 3;
const DEFAULT_HEDGE_AFTER_MS = 2_000;
/** A failure to connect adds no load to the service, so it has its own, higher limit. */
const MAX_CONNECT_FAILURES = 10;
/** Bounds the search in a circular chain of causes. */
const MAX_CAUSE_DEPTH = 4;

/**
 * Tries instances until one succeeds. If none does, returns the last refusal, or else rejects with
 * the last error.
 */
export function runServiceCall<I, T>(
  context: CallContext<I>,
  request: CallRequest<I, T>,
): Promise<T> {
  return new Promise((resolve, reject) =>
    new ServiceCall(context, request, { resolve, reject }).start(),
  );
}

/** Returns a signal for a call's `signal` and `timeoutMs`, or `undefined` if it has neither. */
export function createCallSignal(options: {
  readonly signal?: AbortSignal | null | undefined;
  readonly timeoutMs?: number | undefined;
}): AbortSignal | undefined {
  const { signal, timeoutMs } = options;
  if (!timeoutMs) return signal ?? undefined;
  return combineSignals(signal, createTimeoutSignal(timeoutMs));
}

/** Throws `BadRequestError` if an option is out of range. */
export function validateRetryOptions({ maxAttempts, hedgeAfterMs }: RetryOptions): void {
  if (maxAttempts !== undefined && !(maxAttempts >= 1))
    throw new BadRequestError(`maxAttempts must be at least 1, not ${maxAttempts}`);
  if (hedgeAfterMs !== undefined && !(hedgeAfterMs > 0))
    throw new BadRequestError(`hedgeAfterMs must be a positive number, not ${hedgeAfterMs}`);
}

interface Settlers<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

interface Attempt<I> {
  readonly backend: Backend<I>;
  readonly discarded: AbortController;
  state: "pending" | "unsent" | "broken" | "answered";
}

class ServiceCall<I, T> {
  readonly #context: CallContext<I>;
  readonly #request: CallRequest<I, T>;
  readonly #caller: Settlers<T>;
  readonly #attempts: Attempt<I>[] = [];
  #refusal: { readonly attempt: Attempt<I>; readonly value: T } | undefined;
  #hedgeTimer: Disposable | undefined;
  #refundWait: Disposable | undefined;
  #hedgeCount = 0;
  readonly #startedAt: number;
  #isDone = false;

  constructor(context: CallContext<I>, request: CallRequest<I, T>, caller: Settlers<T>) {
    this.#context = context;
    this.#request = request;
    this.#caller = caller;
    this.#startedAt = context.clock.now();
  }

  start(): void {
    validateRetryOptions(this.#request.options);
    this.#request.signal?.throwIfAborted();
    const backend = this.#context.balancer.pick();
    if (backend === undefined) throw this.#context.createNoInstanceError();
    this.#context.budget.recordCall();
    this.#context.hedges.recordCall();
    this.#send(backend);
  }

  #send(backend: Backend<I>): void {
    const attempt: Attempt<I> = { backend, discarded: new AbortController(), state: "pending" };
    this.#attempts.push(attempt);
    this.#context.balancer.recordAttempt(backend);
    if (this.#request.isHedged) this.#scheduleHedge();
    this.#request
      .send(backend.instance, attempt.discarded.signal)
      .then(
        (value) => this.#handleResult(attempt, value),
        (error: unknown) => this.#handleError(attempt, error),
      )
      .catch((error: unknown) => {
        this.#finish();
        this.#caller.reject(error);
      });
  }

  get #chosenHedgeDelayMs(): number | undefined {
    return this.#request.options.hedgeAfterMs ?? this.#context.defaults.hedgeAfterMs;
  }

  get #hedgeUse(): HedgeUse {
    return { hedges: this.#hedgeCount, elapsedMs: this.#context.clock.now() - this.#startedAt };
  }

  #scheduleHedge(): void {
    const { clock, hedges } = this.#context;
    this.#cancelHedge();
    this.#hedgeTimer = clock.after(this.#chosenHedgeDelayMs ?? DEFAULT_HEDGE_AFTER_MS, () => {
      // The budget may recover, or another instance may appear.
      this.#scheduleHedge();
      if (!this.#tryHedge()) this.#refundWait = hedges.waitForRefund(() => this.#tryHedge());
    });
  }

  /** Sends a hedge if an instance is left. Returns whether the budget allowed it. */
  #tryHedge(): boolean {
    const { hedges } = this.#context;
    const mayBorrow = this.#chosenHedgeDelayMs !== undefined;
    const isAllowed = hedges.allowsHedge(this.#hedgeUse, { mayBorrow });
    const next = isAllowed ? this.#pickNext() : undefined;
    if (next !== undefined) {
      hedges.recordHedge();
      this.#hedgeCount++;
      this.#send(next);
    }
    return isAllowed;
  }

  #cancelHedge(): void {
    this.#hedgeTimer?.[Symbol.dispose]();
    this.#refundWait?.[Symbol.dispose]();
  }

  #handleResult(attempt: Attempt<I>, value: T): void {
    attempt.state = "answered";
    if (this.#isDone) return;
    if (this.#request.isRefusal(value)) {
      this.#refusal = { attempt, value };
      this.#context.balancer.recordFailure(attempt.backend, { isReachable: true });
      return this.#continueAfter(attempt, undefined);
    }
    const { balancer } = this.#context;
    if (this.#request.isServerError(value)) balancer.recordServerError(attempt.backend);
    else balancer.recordSuccess(attempt.backend);
    // An instance that a later attempt has overtaken may be hung.
    for (const { backend, state } of this.#attempts.slice(0, this.#attempts.indexOf(attempt)))
      if (state === "pending") balancer.recordFailure(backend, { isReachable: true });
    this.#finish(attempt);
    this.#caller.resolve(value);
  }

  /** Throws the error with which the call ends, if any. */
  #handleError(attempt: Attempt<I>, error: unknown): void {
    const { balancer } = this.#context;
    const { signal } = this.#request;
    attempt.state = hasFailedToConnect(error) ? "unsent" : "broken";
    if (attempt.state === "unsent") balancer.recordFailure(attempt.backend, { isReachable: false });
    if (this.#isDone) return;
    const isFailure = signal?.aborted
      ? signal.reason?.name === "TimeoutError"
      : this.#request.isFailure(error);
    if (isFailure) balancer.recordFailure(attempt.backend, { isReachable: true });
    if (signal?.aborted || !isFailure) throw error;
    this.#continueAfter(attempt, error);
  }

  /** Retries, waits for the other attempts, or ends the call with a refusal or by throwing. */
  #continueAfter(failed: Attempt<I>, error: unknown): void {
    const isUnsent = failed.state === "unsent";
    const next = this.#request.mayRepeat({ isUnsent }) ? this.#pickNext() : undefined;
    if (next !== undefined && (isUnsent || this.#context.budget.withdraw()))
      return this.#send(next);
    if (this.#attempts.some(({ state }) => state === "pending")) return;
    if (this.#refusal === undefined) throw error;
    this.#caller.resolve(this.#refusal.value);
    this.#finish(this.#refusal.attempt);
  }

  /** Picks the instance of another attempt, unless a limit is reached or no instance is left. */
  #pickNext(): Backend<I> | undefined {
    const { balancer, defaults } = this.#context;
    const maxAttempts =
      this.#request.options.maxAttempts ?? defaults.maxAttempts ?? DEFAULT_MAX_ATTEMPTS;
    const unsentCount = this.#attempts.filter(({ state }) => state === "unsent").length;
    const sentCount = this.#attempts.length - unsentCount;
    if (unsentCount >= MAX_CONNECT_FAILURES || sentCount >= maxAttempts) return undefined;
    // After a broken connection, another worker of the same instance can take the request.
    const unbroken = this.#attempts.filter(({ state }) => state !== "broken");
    return (
      balancer.pick(this.#attempts.map(({ backend }) => backend)) ??
      balancer.pick(unbroken.map(({ backend }) => backend))
    );
  }

  #finish(winner?: Attempt<I>): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#cancelHedge();
    for (const attempt of this.#attempts)
      if (attempt !== winner) attempt.discarded.abort(this.#request.signal?.reason);
    const hasSucceeded = winner !== undefined && winner !== this.#refusal?.attempt;
    const wasReplaced = hasSucceeded && winner !== this.#attempts[0];
    this.#context.hedges.settle(this.#hedgeUse, { wasReplaced });
  }
}

/** Reports whether an error of `fetch` or `node:net` occurred before there was a connection. */
function hasFailedToConnect(error: unknown, depth = 0): boolean {
  if (typeof error !== "object" || error === null || depth > MAX_CAUSE_DEPTH) return false;
  const { syscall, code, errors, cause } = error as Readonly<Record<string, unknown>>;
  if (syscall === "connect" || syscall === "getaddrinfo") return true;
  if (code === "UND_ERR_CONNECT_TIMEOUT" || getUnreachedHost(error) !== undefined) return true;
  // A host name with several addresses fails with one error for each.
  const causes = Array.isArray(errors) && errors.length > 0 ? errors : [cause];
  return causes.every((each) => hasFailedToConnect(each, depth + 1));
}
