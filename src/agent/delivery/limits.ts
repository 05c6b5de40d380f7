/** How many deliveries a node sends at once, and how many it receives at once. */
export const MAX_CONCURRENT_DELIVERIES = 2;
/** Interval at which a receiver repeats its request while the leader searches for a sender. */
export const SEARCH_POLL_INTERVAL_MS = 250;
/** How long a receiver waits for the chosen sender to connect. */
export const SENDER_CONNECT_TIMEOUT_MS = 15_000;
/**
 * A transfer fails after this long without data. The classic image store writes a whole image to
 * disk before it sends the first byte.
 */
export const DELIVERY_IDLE_TIMEOUT_MS = 5 * 60_000;
/** Upper bound for loading one image, including its transfer. */
export const IMAGE_LOAD_TIMEOUT_MS = 6 * 3_600_000;
/** A failure is remembered for this long, so that waiting tasks do not keep the cluster searching. */
export const FAILURE_MEMORY_MS = 10_000;
/** Progress is part of a task's status, so each report is a write to the Raft log. */
export const PROGRESS_INTERVAL_MS = 3_000;
/** Interval at which a node looks for deliveries that no service needs. */
export const SWEEP_INTERVAL_MS = 10 * 60_000;
/**
 * How long a delivery must stay unused before it is removed. `compose up` stores a delivery before
 * it deploys the service that uses it.
 */
export const MIN_UNUSED_MS = 60_000;
