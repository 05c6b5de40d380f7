// Returns memory to the operating system after a burst of work. V8 does so by itself only if the
// burst has caused a full collection, and otherwise keeps the garbage and the young generation.
import { Session } from "node:inspector/promises";
import { getHeapStatistics } from "node:v8";
import type { Clock } from "./interfaces.ts";
import { loadSystemCalls } from "./system-calls.ts";
import { sleepUnlessAborted } from "./time/sleep.ts";

export const IDLE_PERIOD_MS = 10_000;
/** An agent that serves no requests uses less than a third of this in one period. */
const MAX_IDLE_CPU_MS = 300;
const MIN_GROWTH_BYTES = 8 * 2 ** 20;
/** The collection blocks the event loop. A larger heap is left to V8, which works incrementally. */
const MAX_COLLECTED_BYTES = 128 * 2 ** 20;

interface CollectableProcess {
  getCpuTimeMs(): number;
  /** Returns the size of the heap and its buffers, including garbage and free space. */
  getHeapBytes(): number;
  collect(): Promise<void>;
}

const THIS_PROCESS: CollectableProcess = {
  getCpuTimeMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  getHeapBytes() {
    const heap = getHeapStatistics();
    return heap.total_physical_size + heap.external_memory;
  },
  collect: collectGarbage,
};

/** Runs a full collection, and also returns the memory of freed buffers to the system. */
export async function releaseMemory(): Promise<void> {
  await collectGarbage();
  (await loadSystemCalls())?.trimMalloc();
}

/** Runs a full collection, which blocks the event loop, and shrinks V8's heap. */
async function collectGarbage(): Promise<void> {
  if (!process.features.inspector) return;
  const session = new Session();
  try {
    session.connect();
    await session.post("HeapProfiler.collectGarbage");
  } finally {
    session.disconnect();
  }
}

/** Compacts the heap after each idle period that finds it grown. Runs until `signal` aborts. */
export async function releaseMemoryWhenIdle(
  clock: Clock,
  signal: AbortSignal,
  target = THIS_PROCESS,
): Promise<void> {
  let baselineBytes = target.getHeapBytes();
  for (;;) {
    const startCpuMs = target.getCpuTimeMs();
    await sleepUnlessAborted(clock, IDLE_PERIOD_MS, signal);
    if (signal.aborted) return;
    const bytes = target.getHeapBytes();
    baselineBytes = Math.min(baselineBytes, bytes);
    const isIdle = target.getCpuTimeMs() - startCpuMs < MAX_IDLE_CPU_MS;
    if (isIdle && bytes >= baselineBytes + MIN_GROWTH_BYTES && bytes <= MAX_COLLECTED_BYTES) {
      await target.collect();
      baselineBytes = target.getHeapBytes();
    }
  }
}
