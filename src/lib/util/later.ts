import { assert } from "./assert.ts";

/** A value that is there, that comes by a call, or that comes by a promise. */
export type Soon<T> = T | Later<T> | Promise<T>;

/** Who is told how it went. */
interface Next<T> {
  take(value: T): void;
  fail(error: unknown): void;
}

/**
 * A value that comes once, and is handed on in the very call that brings it. Of a thousand that wait for one change, the first has its answer
 * before the second is looked at; with promises each of them goes through a microtask for every function in between, all before the first.
 * Thousands wait at a time, so it is small: an object for each step, and no functions of its own.
 */
export class Later<T> implements PromiseLike<T> {
  #outcome: { readonly value: T } | { readonly error: unknown } | undefined;
  #next: Next<T> | undefined;

  /** For who brings the value. Only the first word counts. */
  settle(value: T): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = { value };
    this.#next?.take(value);
  }

  /** For who has to say that it does not come. */
  fail(error: unknown): void {
    if (this.#outcome !== undefined) return;
    this.#outcome = { error };
    this.#next?.fail(error);
  }

  /** For the one who waits. One of the two is called, in this call when it is known already. What they throw goes to who settles. */
  on(done: (value: T) => void, failed: (error: unknown) => void): void {
    this.#tell({ take: done, fail: failed });
  }

  /** What `to` makes of the value, and its failure when it throws. */
  map<U>(to: (value: T) => U): Later<U> {
    const mapped = new Mapped(to);
    this.#tell(mapped);
    return mapped;
  }

  #tell(next: Next<T>): void {
    assert(this.#next === undefined, "a later value has one who waits for it");
    this.#next = next;
    if (this.#outcome === undefined) return;
    if ("value" in this.#outcome) next.take(this.#outcome.value);
    else next.fail(this.#outcome.error);
  }

  /** For `await`, in functions that need not be quick. */
  // biome-ignore lint/suspicious/noThenProperty: so that whoever awaits a `Soon` need not know what it is
  then<U = T, V = never>(done?: ((value: T) => U | PromiseLike<U>) | null, failed?: ((error: unknown) => V | PromiseLike<V>) | null): Promise<U | V> {
    return this.promise().then(done, failed);
  }

  promise(): Promise<T> {
    return new Promise((resolve, reject) => this.on(resolve, reject));
  }
}

/** What is made of another later value. */
class Mapped<T, U> extends Later<U> implements Next<T> {
  readonly #to: (value: T) => U;

  constructor(to: (value: T) => U) {
    super();
    this.#to = to;
  }

  take(value: T): void {
    let made: U;
    try {
      made = this.#to(value);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.settle(made);
  }
}

/** What `to` makes of a value, as soon as it is there. */
export function after<T, U>(value: Soon<T>, to: (value: T) => U): Soon<U> {
  if (value instanceof Later) return value.map(to);
  return value instanceof Promise ? value.then(to) : to(value);
}

/** The same value for who can wait for promises only. */
export function promised<T>(value: Soon<T>): T | Promise<T> {
  return value instanceof Later ? value.promise() : value;
}

/** Runs a question to its end as a promise, which also rejects with what the question throws at once. */
export async function asPromise<T>(ask: () => Soon<T>): Promise<T> {
  return ask();
}

/** Says how a question ended, and gives its answer no later than it comes. */
export function noting<T>(ask: () => Soon<T>, { done, failed }: { readonly done: () => void; readonly failed: () => void }): Soon<T> {
  let answer: Soon<T>;
  try {
    answer = ask();
  } catch (error) {
    failed();
    throw error;
  }
  const pass = (value: T): T => {
    done();
    return value;
  };
  if (answer instanceof Later) {
    const told = new Later<T>();
    answer.on(
      (value) => told.settle(pass(value)),
      (error) => {
        failed();
        told.fail(error);
      },
    );
    return told;
  }
  if (!(answer instanceof Promise)) return pass(answer);
  return answer.then(pass, (error: unknown) => {
    failed();
    throw error;
  });
}
