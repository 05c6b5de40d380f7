import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  LOAD_PERIOD_MS,
  releaseMemoryAfterBursts,
} from "../../../../src/lib/platform/release-memory.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Returns the numbers of the periods that end in a collection, which frees nothing. */
async function listCollections(...periods: [cpuMs: number, heapMiB: number][]) {
  const [clock, stop] = [new ManualClock(), new AbortController()];
  const state = { period: 0, cpuMs: 0, heapMiB: 20 };
  const collections: number[] = [];
  const running = releaseMemoryAfterBursts(clock, stop.signal, {
    getCpuTimeMs: () => state.cpuMs,
    getHeapBytes: () => state.heapMiB * 2 ** 20,
    collect: async () => void collections.push(state.period),
  });
  for (const [cpuMs, heapMiB] of periods) {
    Object.assign(state, { period: state.period + 1, cpuMs: state.cpuMs + cpuMs, heapMiB });
    clock.advanceTo(clock.now() + LOAD_PERIOD_MS);
    await setImmediate();
  }
  stop.abort();
  await running;
  return collections;
}

describe("releaseMemoryAfterBursts", () => {
  it("collects once, in the first quiet period after a burst", async () => {
    assert.deepEqual(await listCollections([5_000, 60], [2_000, 60], [50, 60], [50, 60]), [3]);
  });

  it("collects after each burst, also if a steady load follows it", async () => {
    const burst: [number, number] = [9_000, 60];
    assert.deepEqual(await listCollections(burst, [1_200, 60], burst, [1_200, 60]), [2, 4]);
  });

  it("leaves the growing heap of a light or steady load to V8", async () => {
    assert.deepEqual(await listCollections([250, 30], [600, 40], [100, 50], [250, 60]), []);
    assert.deepEqual(await listCollections([1_200, 30], [800, 40], [1_500, 50], [700, 60]), []);
  });

  it("does not block the event loop for a large heap", async () => {
    assert.deepEqual(await listCollections([5_000, 500], [50, 500]), []);
  });
});
