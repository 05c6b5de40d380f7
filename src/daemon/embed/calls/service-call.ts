import type { MonotonicClock } from "../../../api/client/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { Backend, Balancer } from "./balancer.ts";
import type { RetryBudget } from "./retry-budget.ts";

export interface RetryOptions {
  /** The maximum number of attempts that may reach an instance. Defaults to 3. */
  readonly maxAttempts?: number | undefined;
  /**
   * An idempotent call that has no result after this time also tries another instance. Defaults to
   * 2 seconds. `Infinity` turns hedging off.
   */
  readonly hedgeAfterMs?: number | undefined;
}

/** The state that all calls to a service share. */
export interface CallContext<I> {
  readonly balancer: Balancer<I>;
  readonly budget: RetryBudget;
  readonly clock: MonotonicClock;
  readonly defaults: RetryOptions;
  createNoInstanceError(): Error;
}

/** The protocol's part of a call. */
interface CallRequest<I, T> {
  readonly options: RetryOptions & { readonly signal?: AbortSignal | null | undefined };
  /** `unsent` repeats only an attempt that failed to connect. */
  readonly repeats: "always" | "unsent" | "never";
  /** Makes one attempt, which must reject when the call's signal aborts. Must not throw. */
  send(instance: I): Promise<T>;
  /** Reports whether the instance caused an error. Any other error ends the call. */
  isFailure(error: unknown): boolean;
  /** Reports whether a result says that the instance is unavailable. */
  isRefusal(value: T): boolean;
  /** Reports whether a result counts against the instance, although it is not retried. */
  isServerError(value: T): boolean;
  /** Releases a result that the caller will not receive. */
  discard(value: T): void;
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
  state: "pending" | "unsent" | "broken" | "answered";
}

class ServiceCall<I, T> {
  readonly #context: CallContext<I>;
  readonly #request: CallRequest<I, T>;
  readonly #caller: Settlers<T>;
  readonly #attempts: Attempt<I>[] = [];
  #refusal: { readonly value: T } | undefined;
  #hedgeTimer: Disposable | undefined;
  #isDone = false;

  constructor(context: CallContext<I>, request: CallRequest<I, T>, caller: Settlers<T>) {
    this.#context = context;
    this.#request = request;
    this.#caller = caller;
  }

  start(): void {
    validateRetryOptions(this.#request.options);
    this.#request.options.signal?.throwIfAborted();
    const backend = this.#context.balancer.pick();
    if (backend === undefined) throw this.#context.createNoInstanceError();
    this.#context.budget.recordCall();
    this.#send(backend);
  }

  #send(backend: Backend<I>): void {
    const attempt: Attempt<I> = { backend, state: "pending" };
    this.#attempts.push(attempt);
    this.#context.balancer.recordAttempt(backend);
    if (this.#request.repeats === "always") this.#scheduleHedge();
    this.#request
      .send(backend.instance)
      .then(
        (value) => this.#handleResult(attempt, value),
        (error: unknown) => this.#handleError(attempt, error),
      )
      .catch((error: unknown) => {
        this.#finish();
        this.#caller.reject(error);
      });
  }

  #scheduleHedge(): void {
    const { clock, defaults } = this.#context;
    const delayMs =
      this.#request.options.hedgeAfterMs ?? defaults.hedgeAfterMs ?? DEFAULT_HEDGE_AFTER_MS;
    this.#hedgeTimer?.[Symbol.dispose]();
    this.#hedgeTimer = clock.after(delayMs, () => {
      // The budget may recover, or another instance may appear.
      if (!this.#retry({ addsLoad: true })) this.#scheduleHedge();
    });
  }

  #handleResult(attempt: Attempt<I>, value: T): void {
    attempt.state = "answered";
    if (this.#isDone) return this.#request.discard(value);
    if (this.#request.isRefusal(value)) {
      this.#discardRefusal();
      this.#refusal = { value };
      this.#context.balancer.recordFailure(attempt.backend, { isReachable: true });
      return this.#continueAfter(attempt, undefined);
    }
    const { balancer } = this.#context;
    if (this.#request.isServerError(value)) balancer.recordServerError(attempt.backend);
    else balancer.recordSuccess(attempt.backend);
    // An instance that a later attempt has overtaken may be hung.
    for (const { backend, state } of this.#attempts.slice(0, this.#attempts.indexOf(attempt)))
      if (state === "pending") balancer.recordFailure(backend, { isReachable: true });
    this.#finish();
    this.#caller.resolve(value);
  }

  /** Throws the error with which the call ends, if any. */
  #handleError(attempt: Attempt<I>, error: unknown): void {
    const { balancer } = this.#context;
    const { signal } = this.#request.options;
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
    const { repeats } = this.#request;
    const isUnsent = failed.state === "unsent";
    const mayRepeat = repeats === "always" || (repeats === "unsent" && isUnsent);
    if (mayRepeat && this.#retry({ addsLoad: !isUnsent })) return;
    if (this.#attempts.some(({ state }) => state === "pending")) return;
    if (this.#refusal === undefined) throw error;
    this.#caller.resolve(this.#refusal.value);
    this.#refusal = undefined;
    this.#finish();
  }

  /** Starts another attempt. Returns false if a limit is reached or no instance is left. */
  #retry({ addsLoad }: { readonly addsLoad: boolean }): boolean {
    const { balancer, budget, defaults } = this.#context;
    const maxAttempts =
      this.#request.options.maxAttempts ?? defaults.maxAttempts ?? DEFAULT_MAX_ATTEMPTS;
    const unsentCount = this.#attempts.filter(({ state }) => state === "unsent").length;
    const sentCount = this.#attempts.length - unsentCount;
    if (unsentCount >= MAX_CONNECT_FAILURES || sentCount >= maxAttempts) return false;
    // After a broken connection, another worker of the same instance can take the request.
    const unbroken = this.#attempts.filter(({ state }) => state !== "broken");
    const next =
      balancer.pick(this.#attempts.map(({ backend }) => backend)) ??
      balancer.pick(unbroken.map(({ backend }) => backend));
    if (next === undefined || (addsLoad && !budget.withdraw())) return false;
    this.#send(next);
    return true;
  }

  #finish(): void {
    this.#isDone = true;
    this.#hedgeTimer?.[Symbol.dispose]();
    this.#discardRefusal();
  }

  #discardRefusal(): void {
    if (this.#refusal !== undefined) this.#request.discard(this.#refusal.value);
    this.#refusal = undefined;
  }
}

/** Reports whether an error of `fetch` or `node:net` occurred before there was a connection. */
function hasFailedToConnect(error: unknown, depth = 0): boolean {
  if (typeof error !== "object" || error === null || depth > MAX_CAUSE_DEPTH) return false;
  const { syscall, code, errors, cause } = error as Readonly<Record<string, unknown>>;
  if (syscall === "connect" || syscall === "getaddrinfo") return true;
  if (code === "UND_ERR_CONNECT_TIMEOUT") return true;
  // A host name with several addresses fails with one error for each.
  const causes = Array.isArray(errors) && errors.length > 0 ? errors : [cause];
  return causes.every((each) => hasFailedToConnect(each, depth + 1));
}
