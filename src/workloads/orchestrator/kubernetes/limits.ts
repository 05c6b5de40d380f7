/**
 * Maximum number and estimated size in memory of the changes in one write. A client's write can
 * queue behind one such write, so it must take only a few milliseconds to encode and to apply.
 */
export const MAX_CHANGES_PER_WRITE = 32;
export const MAX_BYTES_PER_WRITE = 128 * 1024;
/** A batch is committed once it has this many changes or passes, or has taken this long. */
export const MAX_CHANGES_PER_BATCH = 200;
export const MAX_PASSES_PER_BATCH = 500;
export const MAX_BATCH_DURATION_MS = 50;
/** An owner with very many dependents spreads its changes over about this many passes. */
export const MAX_PASSES_PER_OWNER = 8;
/** Bounds of the delay before an object whose pass or commit failed is reconciled again. */
export const MIN_RETRY_DELAY_MS = 1000;
export const MAX_RETRY_DELAY_MS = 30_000;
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

/** The TCP ports that a load balancer cannot have while the ingress proxy serves routes. */
export const INGRESS_PORTS: readonly number[] = [80, 443];
