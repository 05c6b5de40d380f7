/**
 * Maximum number of changes in one Raft log entry. If a reconciliation produces more changes, they
 * are split across several entries.
 */
export const MAX_CHANGES_PER_WRITE = 200;
/** Delay before a namespace whose pass failed is reconciled again. */
export const RECONCILE_RETRY_DELAY_MS = 5000;
/** Events expire after an hour, as in Kubernetes. */
export const EVENT_TTL_MS = 3_600_000;
/** The oldest events of a namespace are deleted when it has more than this many. */
export const MAX_EVENTS_PER_NAMESPACE = 1000;
/** Maximum number of node addresses in the status of a load balancer or ingress. */
export const MAX_LOAD_BALANCER_ADDRESSES = 10;
/** Maximum number of addresses in an EndpointSlice. This limit does not affect routing. */
export const MAX_ENDPOINTS_PER_SLICE = 1000;
/** How far back the controller searches for a CronJob's most recent missed run. */
export const MAX_CRON_LOOKBACK_MS = 366 * 86_400_000;
/** Maximum length of a host name or service name, each of which must be a valid DNS label. */
export const MAX_LABEL_LENGTH = 63;
/**
 * Maximum termination grace period. Longer periods are capped at 20 days, so that they cannot
 * overflow a timer or a timestamp.
 */
export const MAX_TERMINATION_GRACE_SECONDS = 20 * 86_400;

/**
 * Delay before reconciling a namespace again, as a multiple of the previous reconciliation's
 * duration. It is capped at `MAX_COOLDOWN_MS`.
 */
export const COOLDOWN_FACTOR = 10;
export const MAX_COOLDOWN_MS = 200;
