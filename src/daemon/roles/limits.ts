/** Default lifetime of an agent certificate issued by the cluster. Matches Swarm's 90 days. */
export const AGENT_CERTIFICATE_LIFETIME_MS = 90 * 86_400_000;
/**
 * Maximum time for which a worker's expired certificate is still accepted, so that a worker that
 * was offline can renew it.
 */
export const CERTIFICATE_GRACE_PERIOD_MS = AGENT_CERTIFICATE_LIFETIME_MS;
/**
 * Interval at which an agent checks whether its certificate is due for renewal. It also checks
 * after a jump of its clock.
 */
export const RENEWAL_CHECK_INTERVAL_MS = 60_000;
/** Delay before the first retry of a failed renewal. It doubles up to the check interval. */
export const CERTIFICATE_RENEWAL_RETRY_MS = 1_000;

/**
 * `limits.request_limits` allows a burst of this many seconds' worth of requests, as Consul does.
 */
export const REQUEST_LIMIT_BURST_SECONDS = 10;
export const REQUEST_LIMIT_LOG_INTERVAL_MS = 10_000;
