/** Who asked for a write: an API client, or one of the leader's own tasks and controllers. */
export type WriteOrigin = "client" | "leader";

/**
 * How far a write may fill the store, from the lowest priority to the highest.
 *
 * - `data`: a client adds data, which must fit in the quota
 * - `generated`: a controller creates a row, which may use half of the reserve above the quota
 * - `upkeep`: the write keeps something running that exists, and may use the whole reserve
 */
export type GrowthPriority = "data" | "generated" | "upkeep";
const PRIORITIES: readonly GrowthPriority[] = ["data", "generated", "upkeep"];

/** What a write adds to the size of the state. A write that adds 0 bytes is always admitted. */
export interface Growth {
  readonly bytes: number;
  readonly priority: GrowthPriority;
}

/** The growth of a write that adds nothing, or at most a fixed amount to each existing row. */
export const NO_GROWTH: Growth = { bytes: 0, priority: "upkeep" };

/** Returns `NO_GROWTH` unless `bytes` is positive. */
export function createGrowth(bytes: number, priority: GrowthPriority): Growth {
  return bytes > 0 ? { bytes, priority } : NO_GROWTH;
}

/**
 * Adds up the parts of an atomic write, which gets the lowest of their priorities. Deletions earn
 * no credit, because concurrent writes could all claim the same deletion.
 */
export function sumGrowth(parts: readonly Growth[]): Growth {
  let bytes = 0;
  let { priority } = NO_GROWTH;
  for (const part of parts) {
    bytes += part.bytes;
    if (PRIORITIES.indexOf(part.priority) < PRIORITIES.indexOf(priority)) priority = part.priority;
  }
  return createGrowth(bytes, priority);
}
