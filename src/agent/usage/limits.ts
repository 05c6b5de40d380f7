/**
 * Delay between an event, such as a task assignment, and the usage sample that it triggers. Also
 * the interval between an agent's first two readings.
 */
export const ON_DEMAND_SAMPLE_DELAY_MS = 1_000;

/**
 * Jitter per cluster member for the first usage report to a new leader. The maximum jitter is this
 * value times the number of members.
 */
export const REPORT_JITTER_PER_MEMBER_MS = 10;

/** Number of containers to sample before yielding to the event loop. One batch takes about 3 ms. */
export const CONTAINER_STATS_BATCH_SIZE = 32;

/** Timeout for a request to the engine's stats API. Older engines respond once per second. */
export const ENGINE_STATS_TIMEOUT_MS = 4_000;

/** Maximum number of concurrent requests to the engine's stats API. */
export const ENGINE_STATS_CONCURRENCY = 32;
