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
  // The versions in between gave such a store only a reserve, which started at its size.
  const reserveStart = Math.min(readQuotaRecord(state, "quota-reserve") ?? sizeBytes, sizeBytes);
  return reserveStart > defaultQuotaBytes ? reserveStart : undefined;
}
