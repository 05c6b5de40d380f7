import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import type { Variables } from "./variables.ts";

type Save = () => Promise<void>;

/** Keeps settings out of the cache file until the program has worked with them. */
export class DeferredSaves implements AsyncDisposable {
  readonly #held = new WeakMap<Variables, Save>();
  #due: Save | undefined;
  readonly #flush = coalesceConcurrentCalls(async () => {
    const save = this.#due;
    this.#due = undefined;
    await save?.();
  });

  hold(variables: Variables, save: Save): void {
    this.#held.set(variables, save);
  }

  /** Starts the save of these variables' settings, if they are not in the file yet. */
  release(variables: Variables): void {
    this.#due = this.#held.get(variables) ?? this.#due;
    this.#held.delete(variables);
    void this.#flush();
  }

  /** Waits for the released saves. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#flush();
  }
}
