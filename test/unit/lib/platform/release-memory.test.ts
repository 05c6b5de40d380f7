import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  LOAD_PERIOD_MS,
  releaseMemoryAfterBursts,
  TRIM_INTERVAL_MS,
  trimMallocWhenQuiet,
} from "../../../../src/lib/platform/release-memory.ts";
import { loadSystemCalls } from "../../../../src/lib/platform/system-calls.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { liveBytes, MIB } from "../../../support/memory.ts";
import { cannotRun } from "../../../support/missing.ts";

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

/** Fills 64 MiB of buffers that are too small for glibc to map separately, and keeps every 16th. */
function fragmentMalloc() {
  const buffers = Array.from({ length: 1024 }, () => Buffer.alloc(64 * 1024, 1));
  return buffers.filter((_buffer, at) => at % 16 === 15);
}

describe("trimMallocWhenQuiet", () => {
  it("trims after each quiet interval, and never after a busy one", async () => {
    const [clock, stop] = [new ManualClock(), new AbortController()];
    const state = { interval: 0, cpuMs: 0 };
    const trims: number[] = [];
    const running = trimMallocWhenQuiet(clock, stop.signal, {
      getCpuTimeMs: () => state.cpuMs,
      trim: async () => void trims.push(state.interval),
    });
    for (const cpuShare of [0.03, 0.03, 0.9, 0.2, 0.03]) {
      state.interval++;
      state.cpuMs += cpuShare * TRIM_INTERVAL_MS;
      clock.advanceTo(clock.now() + TRIM_INTERVAL_MS);
      await setImmediate();
    }
    stop.abort();
    await running;
    assert.deepEqual(trims, [1, 2, 5]);
  });

  it("returns the pages of freed buffers that lie between live ones", async (t) => {
    const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
    if (header.glibcVersionRuntime === undefined || (await loadSystemCalls()) === undefined)
      return cannotRun(t, "Linux with glibc and the package koffi");
    const kept = fragmentMalloc();
    liveBytes();
    const residentBytes = process.memoryUsage.rss();
    const [clock, stop] = [new ManualClock(), new AbortController()];
    const running = trimMallocWhenQuiet(clock, stop.signal);
    clock.advanceTo(clock.now() + TRIM_INTERVAL_MS);
    await setImmediate();
    stop.abort();
    await running;
    const releasedMiB = (residentBytes - process.memoryUsage.rss()) / MIB;
    assert(releasedMiB > 40, `${releasedMiB} MiB were released`);
    assert(kept.every((buffer) => buffer.equals(Buffer.alloc(buffer.length, 1))));
  });
});
