/**
 * Maximum concurrent blocking queries; further ones get status 429. The design target is ten
 * thousand.
 */
export const MAX_BLOCKING_QUERIES = 131_072;
/**
 * Maximum bytes of keys and values that a writing transaction may read. Each of 128 operations can
 * return an entire subtree.
 */
export const MAX_TXN_READ_BYTES = 64 * 1024 * 1024;
/**
 * A writing transaction that reads more than this is large, and only a few of those run at once.
 * Each builds all its results when it is applied, and keeps them until the client has read them.
 */
export const LARGE_TXN_READ_BYTES = 1024 * 1024;
/**
 * A slice also ends once its results have this many rows, because most responses are encoded after
 * the slice, where its clock does not see them. Shorter lists than the second limit do not count.
 */
export const WATCH_NOTIFY_ROWS_PER_SLICE = 512;
export const WATCH_NOTIFY_MIN_COUNTED_ROWS = 16;
/**
 * A large read that has run for this long is ended once the old rows that it keeps in memory exceed
 * both this size and half the size of the store.
 */
export const READ_STREAM_GRACE_MS = 10_000;
export const MIN_READ_STREAM_RETAINED_BYTES = 32 * 1024 * 1024;
/**
 * When a lock is released, the server first notifies only the client that has waited longest. That
 * client has `LOCK_HANDOVER_GRACE_MS` to acquire the lock, and the same time again to release it.
 * The server then notifies the remaining waiters. No notification is delayed by more than
 * `MAX_LOCK_NOTIFY_DELAY_MS`.
 */
export const LOCK_HANDOVER_GRACE_MS = 20;
export const MAX_LOCK_NOTIFY_DELAY_MS = 250;
/**
 * A server that has had no known leader for this long is considered partitioned, because an
 * election takes less time. The server then fails its blocking queries, so that clients try another
 * server.
 */
export const LEADER_CONTACT_TIMEOUT_MS = 5_000;
/** Sessions expire after this multiple of their TTL, to tolerate late renewals. Matches Consul. */
export const SESSION_TTL_MULTIPLIER = 2;
export const MAX_SESSION_TTL_MS = 24 * 3_600_000;
/**
 * How long deletions stay visible to prefix watchers, and the garbage collection interval. These
 * match Consul's tombstone TTL and granularity.
 */
export const TOMBSTONE_TTL_MS = 15 * 60_000;
export const TOMBSTONE_GRANULARITY_MS = 30_000;
/**
 * How long catalog removal records are retained. An agent that is offline for longer than this has
 * been reaped from the gossip pool, so the records are no longer needed (see
 * `DEAD_SERVER_TIMEOUT_MS`).
 */
export const CATALOG_TOMBSTONE_TTL_MS = 72 * 3_600_000;
/** How often the leader checks for expired removal records. */
export const CATALOG_TOMBSTONE_GC_INTERVAL_MS = 3_600_000;
/**
 * How often the leader deletes expired tokens and tokens of removed nodes. An expired token is
 * rejected even before it is deleted.
 */
export const TOKEN_GC_INTERVAL_MS = 5_000;
/**
 * Longest time for which a leader, after its election or a jump of its clock, keeps tokens that
 * look expired. A clock that is ahead and is corrected within this time deletes no valid token.
 */
export const TOKEN_EXPIRY_CONFIRMATION_MS = 24 * 3_600_000;
/**
 * Maximum size of one log entry of a bulk ACL change, such as deleting expired tokens. Applying an
 * entry cannot be interrupted, and takes a few milliseconds at this size.
 */
export const MAX_ACL_BATCH_CHANGES = 128;
export const MAX_ACL_BATCH_RULE_LENGTH = 512 * 1024;
/** Maximum expired sessions that are being destroyed at once. The others wait in a queue. */
export const MAX_SESSION_DESTROYS_IN_FLIGHT = 128;
/** How often the leader fully reconciles members with the catalog. Matches Consul. */
export const MEMBER_RECONCILE_INTERVAL_MS = 60_000;
/**
 * Rate limit for marking members as failed, because mass failures are usually transient. In each
 * window, the leader marks at most `MASS_FAILURE_FRACTION` of the members or
 * `MASS_FAILURE_MIN_COUNT` members, whichever is greater.
 */
export const MASS_FAILURE_FRACTION = 0.25;
export const MASS_FAILURE_MIN_COUNT = 8;
export const MASS_FAILURE_WINDOW_MS = 30_000;
/**
 * A server that is out of contact for this long counts as failed. Roughly Consul's failure
 * detection time on a LAN.
 */
export const SERVER_FAILURE_TIMEOUT_MS = 10_000;
/**
 * A member's tasks are rescheduled once enough peers have suspected the member for this long. For
 * comparison, gossip declares a member dead after about the same time in a small pool, and after
 * three times as long in a pool with thousands of members.
 */
export const SUSPECT_NODE_FAILOVER_DELAY_MS = 5_000;
export const MIN_FAILURE_CONFIRMATIONS = 2;
/**
 * A server that has not responded to the leader for this long gets the lowest priority for new
 * tasks. The timeout spans several heartbeats, and a false positive is harmless.
 */
export const SERVER_UNRESPONSIVE_THRESHOLD_MS = 2_000;
/**
 * Autopilot removes a failed server after this long (Serf's `reconnect_timeout`), or sooner if a
 * new server replaces it.
 */
export const DEAD_SERVER_TIMEOUT_MS = 72 * 3_600_000;
/**
 * How long a bootstrap promise is valid. The coordinator must bootstrap within half of this time.
 */
export const BOOTSTRAP_VOTE_TTL_MS = 10_000;
/** How often a server with `bootstrap_expect` checks whether enough servers have joined. */
export const BOOTSTRAP_POLL_MS = 1_000;
/** Delay before a new leader retries starting its background tasks. */
export const LEADER_TASKS_RETRY_MS = 1_000;
/** Maximum number of tracked lock delays. Those closest to expiry are evicted first. */
export const MAX_LOCK_DELAYS = 65_536;
/**
 * Size of each log entry of a snapshot restore. Small enough for a server to apply in a few
 * milliseconds.
 */
export const RESTORE_CHUNK_BYTES = 128 * 1024;
/** Maximum number of restore chunks in flight. */
export const MAX_RESTORE_CHUNKS_IN_FLIGHT = 16;
/**
 * Longer query names are not matched against a template's regular expression. Host names have at
 * most 253 characters.
 */
export const MAX_TEMPLATE_NAME_LENGTH = 1024;
/**
 * Maximum number of results and pages in the catalog read cache, and their maximum estimated size.
 * A row's estimate is about twice its JSON text, so it also covers the encodings that are retained.
 */
export const MAX_READ_CACHE_ENTRIES = 1_024;
export const MAX_READ_CACHE_BYTES = 32 * 1024 * 1024;
/**
 * The maximum time that a journal read blocks, and the delay for batching events before the
 * response is sent. The delay limits each reader to four responses per second.
 */
export const MAX_JOURNAL_WAIT_MS = 20_000;
export const JOURNAL_BATCH_DELAY_MS = 250;
/** Maximum time to wait for a log entry to trace. */
export const MAX_TRACE_WAIT_MS = 10_000;
/** How often the leader queries the servers' versions until all of them are upgraded. */
export const VERSION_POLL_MS = 500;

/**
 * Maximum number of problems, and of rollouts, in an overview. If there are more problems, the
 * least severe are omitted.
 */
export const MAX_OVERVIEW_ITEMS = 200;
export const MAX_OVERVIEW_NODES = 1_000;
/** Maximum number of effects that are listed under one problem. */
export const MAX_PROBLEM_EFFECTS = 20;
/**
 * How long a request for node usage waits for samples in a store-only cluster, and the minimum time
 * between two requests to its agents. Taking a sample lasts one second.
 */
export const FIRST_SAMPLE_TIMEOUT_MS = 5_000;
/** Interval at which that request checks for samples. */
export const FIRST_SAMPLE_POLL_INTERVAL_MS = 100;

/** How long the overview waits for the problems that only the leader knows of. */
export const LEADER_PROBLEMS_TIMEOUT_MS = 4_000;

/** How long a stopping server waits for the writes of other agents. */
export const DRAIN_TIMEOUT_MS = 2_000;
/** How long it waits after a reply, because a busy client's next write may be on its way. */
export const DRAIN_QUIET_MS = 50;
/** Interval at which a waiting request checks whether this server has caught up. */
export const CATCH_UP_POLL_MS = 50;

/**
 * How long a stale read waits for this server to reach the read's floor before it is forwarded. A
 * healthy follower learns of a commit within a few milliseconds.
 */
export const READ_FLOOR_WAIT_MS = 50;

/**
 * Limits on the answers that a server tracks for agents, each of which takes about 500 bytes. At a
 * limit, the server invalidates the oldest answer, or closes the oldest tracker.
 */
export const MAX_TRACKED_ANSWERS = 131_072;
export const MAX_TRACKED_ANSWERS_PER_AGENT = 16_384;
export const MAX_ANSWER_TRACKERS = 16_384;
