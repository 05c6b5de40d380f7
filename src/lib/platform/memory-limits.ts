import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { MemoryLimits } from "./interfaces.ts";

/** Returns the memory limits of this process. */
export function readMemoryLimits(): MemoryLimits {
  // Without a cgroup limit, Node reports 0, `undefined` or a huge number, depending on its version.
  const cgroupBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return {
    heapBytes: getHeapStatistics().heap_size_limit,
    totalBytes: Math.min(totalmem(), cgroupBytes),
  };
}
