import type { TestContext } from "node:test";

/**
 * Skips the running test because this machine lacks `requirement`. This is the only way to skip a
 * test. The summary lists every skip, and CI allows none.
 */
export function cannotRun(t: TestContext, requirement: string): void {
  t.skip(`needs ${requirement}`);
}
