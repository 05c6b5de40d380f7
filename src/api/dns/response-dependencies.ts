/**
 * Tracks the data that a response depends on, to decide whether the response can be cached and when
 * to invalidate it. Only tracked answers can be watched, so a response that uses any other data is
 * never cached.
 */
export class ResponseDependencyTracker {
  /** Whether the servers failed a lookup, so that its last result was used. */
  usesLastAnswer = false;
  #watches: ((changed: () => void) => Disposable)[] | undefined = [];

  /** Records a watchable dependency. `arm` must be called in the same event-loop tick. */
  reads(watch: (changed: () => void) => Disposable): void {
    this.#watches?.push(watch);
  }

  /** Marks the response as uncacheable because it uses data that cannot be watched. */
  markUncacheable(): void {
    this.#watches = undefined;
  }

  get hasWatches(): boolean {
    return this.#watches !== undefined && this.#watches.length > 0;
  }

  get cacheable(): boolean {
    return this.#watches !== undefined;
  }

  /** Calls `changed` once, when any dependency changes. */
  arm(changed: () => void): Disposable {
    const armed = (this.#watches ?? []).map((watch) => watch(changed));
    return {
      [Symbol.dispose]: () => {
        for (const one of armed) one[Symbol.dispose]();
      },
    };
  }
}
