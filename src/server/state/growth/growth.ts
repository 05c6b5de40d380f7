/**
 * Who asked for a write: an API client, an agent that syncs its registrations, or one of the
 * leader's own tasks and controllers.
 */
export type WriteOrigin = "client" | "agent" | "leader";

/**
 * How far a write may fill the store, from the lowest priority to the highest. Each priority may
 * use more of the reserve above the quota, so a flood of writes cannot starve a higher priority.
 *
 * - `data`: a client adds data, which must fit in the quota
 * - `generated`: a row that a controller creates, a long check output, or one of many sessions
 * - `registration`: an agent registers a service or check, or a node or check is updated
 * - `election`: a session or a small key of a leader election
 * - `upkeep`: the write keeps something running that exists, and may use the whole reserve
 */
export type GrowthPriority = (typeof PRIORITIES)[number];
const PRIORITIES = ["data", "generated", "registration", "election", "upkeep"] as const;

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
