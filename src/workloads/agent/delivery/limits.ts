/** How many deliveries a node sends at once, and how many it receives at once. */
export const MAX_CONCURRENT_DELIVERIES = 2;
/**
 * A transfer fails after this long without data. The classic image store writes a whole image to
 * disk before it sends the first byte.
 */
export const DELIVERY_IDLE_TIMEOUT_MS = 5 * 60_000;
/** Upper bound for loading one image, including its transfer. */
export const IMAGE_LOAD_TIMEOUT_MS = 6 * 3_600_000;
/** Interval at which a node looks for deliveries that no service needs. */
export const SWEEP_INTERVAL_MS = 10 * 60_000;
/**
 * How long a delivery must stay unused before it is removed. `compose up` stores a delivery before
 * it deploys the service that uses it.
 */
export const MIN_UNUSED_MS = 60_000;
