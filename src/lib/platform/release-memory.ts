// Returns unused memory to the operating system.
import { Session } from "node:inspector/promises";
import { getHeapStatistics } from "node:v8";
import type { Clock } from "./interfaces.ts";
import { loadSystemCalls } from "./system-calls.ts";
import { sleepUnlessAborted } from "./time/sleep.ts";

export const LOAD_PERIOD_MS = 10_000;
/** A period with this much CPU time can be a burst. An ordinary day uses a third of it at most. */
const MIN_BURST_CPU_MS = 1_000;
/** A burst has ended when a period uses less than this share of its busiest period's CPU time. */
const BURST_END_SHARE = 0.25;
/** The collection blocks the event loop. A larger heap is left to V8, which works incrementally. */
const MAX_COLLECTED_BYTES = 128 * 2 ** 20;
export const TRIM_INTERVAL_MS = 60_000;
/** A busier process would soon need the pages again, and a trim would only delay its requests. */
const MAX_TRIM_CPU_SHARE = 0.1;

interface CollectableProcess {
  getCpuTimeMs(): number;
  /** Returns the size of the heap and its buffers, including garbage and free space. */
  getHeapBytes(): number;
  collect(): Promise<void>;
}

interface TrimmableProcess {
  getCpuTimeMs(): number;
  trim(): Promise<void>;
}

const THIS_PROCESS: CollectableProcess & TrimmableProcess = {
  getCpuTimeMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  getHeapBytes() {
    const heap = getHeapStatistics();
    return heap.total_physical_size + heap.external_memory;
  },
  collect: releaseMemory,
  trim: trimMalloc,
};

/** Runs a full collection, which blocks the event loop, and returns free memory to the system. */
export async function releaseMemory(): Promise<void> {
  if (process.features.inspector) {
    const session = new Session();
    try {
      session.connect();
      await session.post("HeapProfiler.collectGarbage");
    } finally {
      session.disconnect();
    }
  }
  await trimMalloc();
}

async function trimMalloc(): Promise<void> {
  (await loadSystemCalls())?.trimMalloc();
}

/**
 * Releases memory once after each burst of work. V8 does so by itself only if the burst has caused
 * a full collection, and otherwise keeps the garbage and the young generation. A collection that
 * shrinks the heap also discards optimized code, so a steady load never gets one. Runs until
 * `signal` aborts.
 */
export async function releaseMemoryAfterBursts(
  clock: Clock,
  signal: AbortSignal,
  target: CollectableProcess = THIS_PROCESS,
): Promise<void> {
  let peakCpuMs = 0;
  for (;;) {
    const startCpuMs = target.getCpuTimeMs();
    await sleepUnlessAborted(clock, LOAD_PERIOD_MS, signal);
    if (signal.aborted) return;
    const cpuMs = target.getCpuTimeMs() - startCpuMs;
    peakCpuMs = Math.max(peakCpuMs, cpuMs);
    const hasBurstEnded = peakCpuMs >= MIN_BURST_CPU_MS && cpuMs < peakCpuMs * BURST_END_SHARE;
    if (hasBurstEnded && target.getHeapBytes() <= MAX_COLLECTED_BYTES) {
      peakCpuMs = 0;
      await target.collect();
    }
  }
}

/**
 * Returns the pages of freed buffers to the system after each quiet interval, without a collection.
 * glibc returns only the end of its heap by itself, so a server would otherwise stay at the peak of
 * its backups and checks of files. Runs until `signal` aborts.
 */
export async function trimMallocWhenQuiet(
  clock: Clock,
  signal: AbortSignal,
  target: TrimmableProcess = THIS_PROCESS,
): Promise<void> {
  for (;;) {
    const startCpuMs = target.getCpuTimeMs();
    await sleepUnlessAborted(clock, TRIM_INTERVAL_MS, signal);
    if (signal.aborted) return;
    const cpuShare = (target.getCpuTimeMs() - startCpuMs) / TRIM_INTERVAL_MS;
    if (cpuShare < MAX_TRIM_CPU_SHARE) await target.trim();
  }
}
