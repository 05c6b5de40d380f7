/** Samples from a task's first seconds are ignored, because they measure its startup. */
export const TASK_WARM_UP_PERIOD_MS = 15_000;
/**
 * Once a task is older than this, becoming ready no longer starts a new warm-up period. Otherwise
 * an overloaded task with a flapping readiness probe would never be measured.
 */
export const STARTUP_PERIOD_MS = 300_000;
/**
 * Minimum stabilization window for scaling down. Samples can lag a replica count change by this
 * long, and acting on such stale samples would remove too many replicas.
 */
export const MIN_SCALE_DOWN_WINDOW_MS = 20_000;
/** The default scale-down window, as in Kubernetes. */
export const DEFAULT_SCALE_DOWN_WINDOW_MS = 300_000;
/**
 * The scale-up stabilization window for services that configure autoscaling through labels. It
 * filters out spikes that last one or two samples.
 */
export const SERVICE_SCALE_UP_WINDOW_MS = 12_000;
/** A rollout blocks scaling down for at most this long, because a stalled one never ends. */
export const MAX_ROLLOUT_SCALE_DOWN_DELAY_MS = 900_000;
/** Minimum time between status writes of a HorizontalPodAutoscaler if only its metrics changed. */
export const HPA_STATUS_UPDATE_INTERVAL_MS = 15_000;
