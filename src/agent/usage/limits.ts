/** The delay before a sample that an event triggers, and between an agent's first two readings. */
export const PROMPT_SAMPLE_DELAY_MS = 1_000;

/** The period over which agents spread their first reports to a new leader, per cluster member. */
export const NEW_LEADER_SPREAD_MS_PER_MEMBER = 10;

/** Number of task histories in one backfill call, which is then about 120 KB. */
export const BACKFILL_BATCH_TASKS = 50;

/** Number of containers read between yields to the event loop. They take about 3 ms. */
export const CONTAINER_READ_BATCH = 32;

/** Timeout for a request to the engine's stats API. Older engines respond once per second. */
export const ENGINE_STATS_TIMEOUT_MS = 4_000;

/** Maximum number of concurrent requests to the engine's stats API. */
export const ENGINE_STATS_CONCURRENCY = 32;
