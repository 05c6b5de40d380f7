/** Maximum number of individual task histories that a service's usage history includes. */
export const MAX_TASK_SERIES_PER_SERVICE = 50;

/**
 * Maximum number of ended tasks whose history the leader retains, which takes about 30 MB. The
 * limit is divided evenly among the nodes.
 */
export const MAX_ENDED_TASK_HISTORIES = 10_000;

/** Minimum time between checks for nodes whose whole history has expired. */
export const NODE_EXPIRY_CHECK_INTERVAL_MS = 60_000;
