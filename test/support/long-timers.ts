import assert from "node:assert/strict";
import type { TestContext } from "node:test";

/** A timeout that never expires by itself during a test. */
export const LONG_TIMEOUT_MS = 3_600_000;

/**
 * Records the timers that are set during a test, for code that does not accept a clock. Returns a
 * function that fires the oldest timer of at least half of `LONG_TIMEOUT_MS` that it has not fired
 * yet, and throws if there is none. A test can then expire a timeout after an event, instead of
 * racing a short timeout.
 */
export function captureLongTimers(t: TestContext): () => void {
  const { mock } = t.mock.method(globalThis, "setTimeout");
  let fired = 0;
  return () => {
    const timers = mock.calls.filter((call) => Number(call.arguments[1]) >= LONG_TIMEOUT_MS / 2);
    const timer = timers[fired];
    assert.ok(timer !== undefined, "no long timer is pending");
    fired++;
    clearTimeout(timer.result);
    (timer.arguments[0] as () => void)();
  };
}
