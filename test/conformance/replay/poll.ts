import { sleep } from "../../support/until.ts";

const POLL_INTERVAL_MS = 100;

/**
 * Calls `attempt` repeatedly until `isDone` returns true or the timeout expires. Returns the last
 * result in both cases.
 */
export async function pollUntil<T>(
  attempt: () => Promise<T>,
  isDone: (result: T) => boolean,
  timeoutMs: number,
): Promise<{ last: T; done: boolean }> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const last = await attempt();
    const done = isDone(last);
    if (done || performance.now() > deadline) return { last, done };
    await sleep(POLL_INTERVAL_MS);
  }
}

/**
 * Evaluates a condition, and returns false if it throws. A condition may throw while the expected
 * data is still missing.
 */
export function holds(condition: () => unknown): boolean {
  try {
    return Boolean(condition());
  } catch {
    return false;
  }
}
