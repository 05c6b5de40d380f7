/**
 * A handle that defers data directory changes until `commit` is called. Disposing it without a
 * commit discards the changes.
 */
export interface DeferredChangesHandle extends Disposable {
  /** Applies the changes in order. Rejects with the first failure. */
  commit(): Promise<void>;
}

/**
 * Defers changes to a data directory until the agent has started, so that a failed start leaves the
 * directory unchanged. The queue is bounded because only a few fixed startup steps add to it.
 */
export class DeferredChanges {
  #held: (() => Promise<void>)[] | undefined;

  /** Applies a change immediately, or queues it if changes are currently deferred. */
  async apply(change: () => Promise<void>): Promise<void> {
    if (this.#held === undefined) await change();
    else this.#held.push(change);
  }

  hold(): DeferredChangesHandle {
    const held: (() => Promise<void>)[] = [];
    this.#held = held;
    const release = (): void => {
      if (this.#held === held) this.#held = undefined;
    };
    return {
      commit: async () => {
        release();
        for (const change of held.splice(0)) await change();
      },
      [Symbol.dispose]: release,
    };
  }
}
