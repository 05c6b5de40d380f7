import { crashOnBug } from "./assert.ts";

/**
 * Passes the failure of an unawaited task to `onError`. A `BugError`, or an exception from
 * `onError`, also stops the process.
 */
export function runInBackground(task: Promise<unknown>, onError: (error: unknown) => void): void {
  void task.then(undefined, (error: unknown) => {
    crashOnBug(error);
    onError(error);
  });
}
