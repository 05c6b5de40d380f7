import type { StateStore } from "../state/index.ts";
import { INHERITED_GROWTH_RATIO } from "./limits.ts";
import { readQuotaRecord } from "./records.ts";

/** The first log version whose leaders all enforce a quota. */
const QUOTA_LOG_VERSION = 4;
/** The first log version whose leaders record an inherited size. */
const INHERITED_RECORD_LOG_VERSION = 6;

/**
 * Returns the size that a store had reached before it got a quota, or `undefined` if the default
 * quota leaves it enough room.
 */
export function findInheritedBytes(
  state: StateStore,
  defaultQuotaBytes: number,
): number | undefined {
  const recorded = readQuotaRecord(state, "quota-inherited");
  const { clusterVersion, sizeBytes } = state;
  if (recorded !== undefined || clusterVersion >= INHERITED_RECORD_LOG_VERSION) return recorded;
  if (clusterVersion < QUOTA_LOG_VERSION)
    return sizeBytes * INHERITED_GROWTH_RATIO > defaultQuotaBytes ? sizeBytes : undefined;
  // Log versions 4 and 5 recorded the size of an oversized store as the start of its reserve.
  const reserveStart = Math.min(readQuotaRecord(state, "quota-reserve") ?? sizeBytes, sizeBytes);
  return reserveStart > defaultQuotaBytes ? reserveStart : undefined;
}
