import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { IDLE_PERIOD_MS, releaseMemoryWhenIdle } from "../../../../src/lib/platform/idle-memory.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Returns the numbers of the periods that end in a collection, which frees nothing. */
async function listCollections(...periods: [cpuMs: number, heapMiB: number][]) {
  const [clock, stop] = [new ManualClock(), new AbortController()];
  const state = { period: 0, cpuMs: 0, heapMiB: 20 };
  const collections: number[] = [];
  const running = releaseMemoryWhenIdle(clock, stop.signal, {
    getCpuTimeMs: () => state.cpuMs,
    getHeapBytes: () => state.heapMiB * 2 ** 20,
    collect: async () => void collections.push(state.period),
  });
  for (const [cpuMs, heapMiB] of periods) {
    Object.assign(state, { period: state.period + 1, cpuMs: state.cpuMs + cpuMs, heapMiB });
    clock.advanceTo(clock.now() + IDLE_PERIOD_MS);
    await setImmediate();
  }
  stop.abort();
  await running;
  return collections;
}

describe("releaseMemoryWhenIdle", () => {
  it("collects once, in the first idle period after a burst", async () => {
    assert.deepEqual(await listCollections([5_000, 60], [1_000, 60], [50, 60], [50, 60]), [3]);
  });

  it("measures growth from the smallest heap since the last collection", async () => {
    assert.deepEqual(await listCollections([50, 60], [50, 25], [50, 30], [50, 45]), [1, 4]);
  });

  it("does not block the event loop for a large heap", async () => {
    assert.deepEqual(await listCollections([50, 500], [50, 500]), []);
  });
});
