import type { Platform } from "../../lib/platform/index.ts";
import type { StoreCapacity } from "../../model/index.ts";
import {
  HEAP_BYTES_PER_STATE_BYTE,
  HEAP_OVERHEAD_BYTES,
  INHERITED_GROWTH_RATIO,
  MEMORY_OVERHEAD_BYTES,
  MIN_DEFAULT_QUOTA_BYTES,
  MIN_RESERVE_BYTES,
  NEARLY_FULL_RATIO,
  RESERVE_RATIO,
} from "./limits.ts";

/**
 * Memory per byte of state. In addition to the heap, buffers hold the Raft log (up to half of the
 * state) and the chunks of a restore, and freed memory is not returned to the system at once.
 */
const MEMORY_BYTES_PER_STATE_BYTE = 5;
/** The fractions of the heap and of the memory that such a store and a restore may fill together. */
const MAX_INHERITED_SHARES = { heap: 0.8, memory: 0.5 } as const;

/** Returns the largest quota that a server with this much memory can safely have. */
export function getDefaultQuotaBytes(memory: Platform["memory"]): number {
  if (memory === undefined) return Number.MAX_SAFE_INTEGER;
  const byHeap = (memory.heapBytes - HEAP_OVERHEAD_BYTES) / HEAP_BYTES_PER_STATE_BYTE;
  const byTotal = (memory.totalBytes - MEMORY_OVERHEAD_BYTES) / MEMORY_BYTES_PER_STATE_BYTE;
  return Math.max(MIN_DEFAULT_QUOTA_BYTES, Math.floor(Math.min(byHeap, byTotal)));
}

/** Returns the room above a quota for the writes that keep existing workloads running. */
export function getReserveBytes(quotaBytes: number): number {
  return Math.max(MIN_RESERVE_BYTES, Math.floor(quotaBytes * RESERVE_RATIO));
}

/**
 * Returns a server's capacity. `configuredBytes` is its quota setting, or 0 for the default.
 * `inheritedBytes` raises the defaults as far as the memory allows, at the cost of their margin.
 */
export function getStoreCapacity(
  memory: Platform["memory"],
  configuredBytes: number,
  inheritedBytes = 0,
): StoreCapacity {
  const defaultBytes = getDefaultQuotaBytes(memory);
  const getRestoreBytes = (bytes: number): number => 2 * (bytes + getReserveBytes(bytes));
  const maxBytes = Math.min(
    (memory?.heapBytes ?? 0) * MAX_INHERITED_SHARES.heap,
    (memory?.totalBytes ?? 0) * MAX_INHERITED_SHARES.memory,
  );
  const raisedBytes = Math.floor(Math.min(inheritedBytes * INHERITED_GROWTH_RATIO, maxBytes));
  const raisedRestoreBytes = Math.floor(Math.min(getRestoreBytes(raisedBytes), maxBytes));
  return {
    quotaBytes: configuredBytes > 0 ? configuredBytes : Math.max(defaultBytes, raisedBytes),
    restoreBytes: Math.max(getRestoreBytes(defaultBytes), raisedRestoreBytes),
  };
}

/** Returns the quota at which a store of this size raises no alarm, and the memory for it. */
export function getStoreRequirements(sizeBytes: number): { quota: number; memory: number } {
  const quota = Math.max(MIN_DEFAULT_QUOTA_BYTES, Math.ceil(sizeBytes / NEARLY_FULL_RATIO));
  return { quota, memory: MEMORY_OVERHEAD_BYTES + quota * MEMORY_BYTES_PER_STATE_BYTE };
}
