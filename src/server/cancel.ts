import { CancelledError, type KvorumError } from "../lib/util/errors.ts";

/** Registers a callback that aborts a backend's wait. */
export type CancelCallbackRegistrar = ((cancel: () => void) => void) | undefined;

/** Propagates the cancellation of one call to the operation that it is currently waiting for. */
export class CallCancellation {
  #run: (() => void) | undefined;
  #fired = false;

  get fired(): boolean {
    return this.#fired;
  }

  /** Registers the cancellation callback, replacing the previous one. */
  readonly onCancel = (run: () => void): void => {
    this.#run = run;
    if (this.#fired) run();
  };

  readonly fire = (): void => {
    if (this.#fired) return;
    this.#fired = true;
    this.#run?.();
  };
}

export function createCancelledError(): KvorumError {
  return new CancelledError();
}
