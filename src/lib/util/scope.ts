import { markActivity } from "./activity.ts";
import { crashOnBug } from "./assert.ts";
import { runInBackground } from "./async/background.ts";
import { getErrorMessage } from "./errors.ts";

/**
 * Owns resources and background tasks. Closing aborts `signal` and then releases everything in
 * reverse order, even if a release throws.
 *
 * A failed task does not close the scope; its error is passed to `onFailure`. A `BugError` stops
 * the process.
 */
export class Scope implements AsyncDisposable {
  readonly #controller = new AbortController();
  readonly #releases: (() => void | PromiseLike<void>)[] = [];
  readonly #onFailure: ((name: string, error: unknown) => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(onFailure?: (name: string, error: unknown) => void) {
    this.#onFailure = onFailure;
  }

  /**
   * Aborts when the scope starts closing. Intended for component lifetimes, not for per-request
   * listeners.
   */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get closed(): boolean {
    return this.#closing !== undefined;
  }

  /** Takes ownership of a resource and returns it. */
  use<T extends Disposable | AsyncDisposable>(value: T): T {
    this.defer(async () => {
      if (Symbol.asyncDispose in value) await value[Symbol.asyncDispose]();
      else value[Symbol.dispose]();
    });
    return value;
  }

  /** Calls `release` when the scope closes, or immediately if it is already closed. */
  defer(release: () => void | PromiseLike<void>): void {
    if (this.#closing !== undefined)
      runInBackground(Promise.resolve(release()), (error) =>
        this.#onFailure?.("late release", error),
      );
    else this.#releases.push(release);
  }

  /** Runs a background task, which must exit when `signal` aborts. Closing waits for it. */
  spawn(name: string, task: (signal: AbortSignal) => Promise<void>): void {
    markActivity("job", name);
    const running = task(this.signal).catch((error: unknown) => {
      crashOnBug(error);
      if (!this.closed) this.#onFailure?.(name, error);
    });
    this.defer(() => running);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#controller.abort();
    const errors: unknown[] = [];
    for (
      let release = this.#releases.pop();
      release !== undefined;
      release = this.#releases.pop()
    ) {
      try {
        await release();
      } catch (error) {
        crashOnBug(error);
        errors.push(error);
      }
    }
    if (errors.length > 0)
      throw new AggregateError(
        errors,
        `Cannot close cleanly: ${errors.map(getErrorMessage).join("; ")}`,
      );
  }
}
