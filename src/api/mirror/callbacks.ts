import { asPromise } from "../../lib/util/async/maybe-async.ts";

/** Runs a user's callback. An error becomes an unhandled rejection, and does not stop the caller. */
export function runCallback<T>(callback: ((value: T) => void) | undefined, value: T): void {
  void asPromise(() => callback?.(value));
}
