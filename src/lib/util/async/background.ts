import { crashOnBug } from "../assert.ts";

/**
 * Calls `onError` if a background task fails. The process stops if the error is a `BugError` or if
 * `onError` throws.
 */
export function runInBackground(task: Promise<unknown>, onError: (error: unknown) => void): void {
  void task.then(undefined, (error: unknown) => {
    crashOnBug(error);
    onError(error);
  });
}
