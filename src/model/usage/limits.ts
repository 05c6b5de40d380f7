/** Time between samples on a node with tasks. Short enough for an autoscaler to react quickly. */
export const USAGE_INTERVAL_MS = 5_000;
/** Time between samples on a node without tasks, where every wakeup adds to the idle cost. */
export const IDLE_USAGE_INTERVAL_MS = 30_000;

/** How long samples are retained. */
export const MAX_USAGE_WINDOW_MS = 3_600_000;
/** The default period of a history, and the longest that has the full resolution. */
export const DEFAULT_USAGE_WINDOW_MS = 900_000;

/** The resolutions of a history, finest first. Together they take 2.4 KB for a task. */
export const HISTORY_RESOLUTIONS = [
  { stepMs: USAGE_INTERVAL_MS, retentionMs: DEFAULT_USAGE_WINDOW_MS },
  { stepMs: IDLE_USAGE_INTERVAL_MS, retentionMs: MAX_USAGE_WINDOW_MS },
] as const;

/** Samples that are at most this far apart leave no gap. It absorbs timer and network jitter. */
export const SAMPLE_JITTER_MS = 2_000;

/** A sample is stale after this many intervals, so a slow report does not hide a node. */
export const STALE_AFTER_INTERVALS = 4;

/** Maximum number of ended tasks whose history a node retains. Bounds the cost of crash loops. */
export const MAX_ENDED_TASKS_PER_NODE = 200;
