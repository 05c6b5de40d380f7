/** Time between samples on a node with tasks. Short enough for an autoscaler to react quickly. */
export const USAGE_INTERVAL_MS = 5_000;
/**
 * Sampling interval on a node without tasks. The interval is long in order to keep idle CPU usage
 * low.
 */
export const IDLE_USAGE_INTERVAL_MS = 30_000;

/** How long samples are retained. */
export const MAX_USAGE_WINDOW_MS = 3_600_000;
/** The default time window of a usage history. Longer windows have a lower resolution. */
export const DEFAULT_USAGE_WINDOW_MS = 900_000;

/**
 * The resolutions at which usage history is stored, finest first. One task's history takes 2.4 KB
 * in total.
 */
export const HISTORY_RESOLUTIONS = [
  { stepMs: USAGE_INTERVAL_MS, retentionMs: DEFAULT_USAGE_WINDOW_MS },
  { stepMs: IDLE_USAGE_INTERVAL_MS, retentionMs: MAX_USAGE_WINDOW_MS },
] as const;

/**
 * Tolerance for timer and network jitter. A sample that is late by at most this much leaves no gap
 * in the history.
 */
export const SAMPLE_JITTER_MS = 2_000;

/**
 * The number of sampling intervals after which a sample is stale. Several are allowed so that one
 * late report does not make a node's usage unavailable.
 */
export const MISSED_SAMPLES_BEFORE_STALE = 4;

/** Maximum number of ended tasks whose history a node retains. Bounds the cost of crash loops. */
export const MAX_ENDED_TASKS_PER_NODE = 200;

/** Maximum number of task histories per backfill request. A full request is about 120 KB. */
export const USAGE_BACKFILL_BATCH_SIZE = 50;

/** Maximum length of a reported name or ID. The leader retains them for an hour. */
export const MAX_USAGE_NAME_LENGTH = 1_024;
