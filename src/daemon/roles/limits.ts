/** Maximum number of resolved ACL tokens that an agent caches. */
export const MAX_CACHED_TOKENS = 10_000;
/**
 * Timeout for resolving the agent's own token during a request for local containers. After the
 * timeout, the cached result is used.
 */
export const AGENT_TOKEN_RESOLVE_TIMEOUT_MS = 1_000;
/** Maximum pause before retrying after every server has failed. Comparable to Consul's jitter. */
export const MAX_RPC_RETRY_DELAY_MS = 200;
/**
 * Interval and jitter for shuffling a client's server list, which rebalances load after an outage.
 * Matches Consul's `clientRPCMinReuseDuration`.
 */
export const SERVER_REBALANCE_INTERVAL_MS = 120_000;
export const SERVER_REBALANCE_JITTER_MS = 60_000;
/**
 * Interval at which a server checks for local servers that are missing from the WAN pool. Matches
 * Consul's flood interval.
 */
export const FLOOD_JOIN_INTERVAL_MS = 60_000;
/** Time for a WAN member's failure to spread before another server claims its name. */
export const WAN_NAME_RECLAIM_DELAY_MS = 2_000;
/** Timeout for closing each of the Engine API, the published ports and the overlay networks. */
export const SHUTDOWN_STEP_TIMEOUT_MS = 10_000;
/** Timeout for each step of a graceful leave: the leadership transfer and the removal from Raft. */
export const LEAVE_STEP_TIMEOUT_MS = 5_000;
/**
 * Minimum interval at which an agent retries its join addresses after all servers, or all other
 * members of its pool, have disappeared.
 */
export const REJOIN_INTERVAL_MS = 5_000;
/**
 * Interval at which a server looks for peers that are marked as failed in gossip but are still
 * connected over RPC.
 */
export const SERVER_RECONNECT_INTERVAL_MS = 2_000;
/**
 * Delay before the first retry of a failed join at startup. The delay doubles after each retry.
 * Once `retry_interval` has elapsed, retries continue at that fixed interval.
 */
export const INITIAL_JOIN_BACKOFF_MS = 500;
/** Default lifetime of an agent certificate issued by the cluster. Matches Swarm's 90 days. */
export const AGENT_CERTIFICATE_LIFETIME_MS = 90 * 86_400_000;
/** The shortest `--cert-expiry`, as in Swarm. */
export const MIN_AGENT_CERTIFICATE_LIFETIME_MS = 3_600_000;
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
 * How long the member list is cached. Membership events invalidate the cache immediately, but a
 * member's leaving status and failure duration can be out of date by up to this long.
 */
export const MEMBERS_CACHE_TTL_MS = 50;
/** Initial and maximum backoff between rounds of failed `auto_config` requests. */
export const AUTO_CONFIG_RETRY_MS = 1_000;
export const AUTO_CONFIG_RETRY_MAX_MS = 60_000;

/** How often a server checks whether a scheduled backup is due. */
export const BACKUP_CHECK_INTERVAL_MS = 5_000;
/**
 * Delay before retrying a failed backup, so that retries do not keep filling a nearly full disk.
 */
export const BACKUP_RETRY_MS = 60_000;

/** How often `auto_reload_config` reads the configuration and its TLS files. */
export const AUTO_RELOAD_INTERVAL_MS = 1_000;
/**
 * Interval at which a server writes its last-seen timestamp to disk. The interval is much shorter
 * than `server_rejoin_age_max`.
 */
export const LAST_SEEN_UPDATE_INTERVAL_MS = 10 * 60_000;
/**
 * `limits.request_limits` allows a burst of this many seconds' worth of requests, as Consul does.
 */
export const REQUEST_LIMIT_BURST_SECONDS = 10;
export const REQUEST_LIMIT_LOG_INTERVAL_MS = 10_000;
/** Verifying the repository downloads its index and lists its files, so it runs once a day. */
export const BACKUP_VERIFY_INTERVAL_MS = 86_400_000;
/** How often the leader looks for an exclusive lock between snapshots. Each look starts restic. */
export const BACKUP_LOCK_CHECK_INTERVAL_MS = 300_000;
/** Pruning reads the repository's whole index and blocks backups, so it runs once a day. */
export const BACKUP_PRUNE_INTERVAL_MS = 86_400_000;
/** A running restic renews its lock every five minutes, so one that lasts this long is abandoned. */
export const ABANDONED_LOCK_AGE_MS = 420_000;
/** Bounds the length of restic's command line. */
export const MAX_EXPIRED_BACKUPS_PER_RUN = 1_000;
