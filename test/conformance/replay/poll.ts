import { sleep } from "../../support/until.ts";

const POLL_INTERVAL_MS = 100;

/** Repeats `attempt` until `isDone` or the timeout, and returns the last result either way. */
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
 * Evaluates a scenario's condition. The condition may throw while the expected data is still
 * missing.
 */
export function holds(condition: () => unknown): boolean {
  try {
    return Boolean(condition());
  } catch {
    return false;
  }
}
