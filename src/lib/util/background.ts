import { passBugs } from "./assert.ts";

/**
 * For a task that nobody waits for: `failed` hears of its failure. A fault in Kvorum itself stops the process besides, and so does whatever `failed`
 * throws.
 */
export function inBackground(task: Promise<unknown>, failed: (error: unknown) => void): void {
  void task.then(undefined, (error: unknown) => {
    passBugs(error);
    failed(error);
  });
}
