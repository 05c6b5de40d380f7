import { assert } from "../assert.ts";

/**
 * A value that is either available immediately or delivered asynchronously by a `SyncFuture` or a
 * promise.
 */
export type MaybeAsync<T> = T | SyncFuture<T> | Promise<T>;

export interface OutcomeObserver {
  readonly done: () => void;
  readonly failed: () => void;
}

/** Receives the result of a `SyncFuture`. */
interface Continuation<T> {
  take(value: T): void;
  fail(error: unknown): void;
}

/**
 * A future with a single consumer, whose callback runs synchronously when the future settles.
 *
 * This reduces latency when many requests wait for the same change, because each request is
 * completed before the next one is processed. With promises, the requests would advance in
 * lockstep, one microtask at a time, and all of them would finish late.
 *
 * Thousands of futures can be pending, so each chained step allocates only one object and no
 * closures.
 */
export class SyncFuture<T> implements PromiseLike<T> {
  #outcome: { readonly value: T } | { readonly error: unknown } | undefined;
  #next: Continuation<T> | undefined;
  #observer: OutcomeObserver | undefined;

  /** Resolves with a value. Only the first call to `settle` or `fail` has an effect. */
  settle(value: T): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = { value };
    this.#observer?.done();
    this.#next?.take(value);
  }

  /** Rejects with an error. */
  fail(error: unknown): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = { error };
    this.#observer?.failed();
    this.#next?.fail(error);
  }

  /** Returns a future with the same outcome, which tells `observer` before its consumer. */
  observe(observer: OutcomeObserver): SyncFuture<T> {
    if (this.#observer !== undefined) return this.map((value) => value).observe(observer);
    if (this.#outcome === undefined) this.#observer = observer;
    else if ("value" in this.#outcome) observer.done();
    else observer.failed();
    return this;
  }

  /**
   * Registers the only consumer. If already settled, calls it immediately. Exceptions from the
   * callbacks propagate to the code that settles the value.
   */
  on(done: (value: T) => void, failed: (error: unknown) => void): void {
    this.#subscribe({ take: done, fail: failed });
  }

  /** Returns a `SyncFuture` for the result of `transform`, which fails if `transform` throws. */
  map<U>(transform: (value: T) => U): SyncFuture<U> {
    const mapped = new MappedLater(transform);
    this.#subscribe(mapped);
    return mapped;
  }

  #subscribe(next: Continuation<T>): void {
    assert(this.#next === undefined, "a Later can have only one consumer");
    this.#next = next;
    if (this.#outcome === undefined) return;
    if ("value" in this.#outcome) next.take(this.#outcome.value);
    else next.fail(this.#outcome.error);
  }

  /** Supports `await`, for code that is not latency-sensitive. */
  // biome-ignore lint/suspicious/noThenProperty: lets callers await any `MaybeAsync` value
  then<U = T, V = never>(
    done?: ((value: T) => U | PromiseLike<U>) | null,
    failed?: ((error: unknown) => V | PromiseLike<V>) | null,
  ): Promise<U | V> {
    return this.promise().then(done, failed);
  }

  promise(): Promise<T> {
    return new Promise((resolve, reject) => this.on(resolve, reject));
  }
}

/** A `SyncFuture` that transforms the result of another. */
class MappedLater<T, U> extends SyncFuture<U> implements Continuation<T> {
  readonly #transform: (value: T) => U;

  constructor(transform: (value: T) => U) {
    super();
    this.#transform = transform;
  }

  take(value: T): void {
    let mapped: U;
    try {
      mapped = this.#transform(value);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.settle(mapped);
  }
}

/** Applies `transform` to a value as soon as it is available. */
export function mapWhenReady<T, U>(
  value: MaybeAsync<T>,
  transform: (value: T) => U,
): MaybeAsync<U> {
  if (value instanceof SyncFuture) return value.map(transform);
  return value instanceof Promise ? value.then(transform) : transform(value);
}

/** Converts a `SyncFuture` to a promise. Other values are unchanged. */
export function toAwaitable<T>(value: MaybeAsync<T>): T | Promise<T> {
  return value instanceof SyncFuture ? value.promise() : value;
}

/**
 * Calls `operation` and returns its result as a promise. A synchronous exception becomes a
 * rejection.
 */
export async function asPromise<T>(operation: () => MaybeAsync<T>): Promise<T> {
  return operation();
}

/** Calls `operation` and reports its outcome to `done` or `failed`, without delaying the result. */
export function observeOutcome<T>(
  operation: () => MaybeAsync<T>,
  observer: OutcomeObserver,
): MaybeAsync<T> {
  const { done, failed } = observer;
  let result: MaybeAsync<T>;
  try {
    result = operation();
  } catch (error) {
    failed();
    throw error;
  }
  if (result instanceof SyncFuture) return result.observe(observer);
  const pass = (value: T): T => {
    done();
    return value;
  };
  if (!(result instanceof Promise)) return pass(result);
  return result.then(pass, (error: unknown) => {
    failed();
    throw error;
  });
}
