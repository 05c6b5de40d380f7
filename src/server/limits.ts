/** Blocking queries waiting at a time: ten thousand are the design's aim; beyond this the answer is 429. */
export const maxWaiters = 131_072;
/** Keys and values that one transaction may read. Its 64 operations can each return a whole tree. */
export const MAX_TXN_READ_BYTES = 64 * 1024 * 1024;
/** Characters that one field of a prepared query template may expand to. */
export const MAX_QUERY_FIELD_LENGTH = 64 * 1024;
/** How long one turn of the loop may answer blocking queries that one change woke, milliseconds, and how many are answered between looks at the clock. */
export const wakeSliceMs = 5;
export const wakeLook = 16;
/**
 * When a lock was given back, who waited longest has this long to take it before the others hear of it too, and as long to give it back before they hear who has
 * it. Of one that changes hands all the time they hear after the other at the latest.
 */
export const lockTurnMs = 20;
export const lockHoldBackMs = 250;
/** A server that has known no leader for so long is cut off: an election takes less. Whoever waits there for news asks another one then. */
export const contactLostMs = 5_000;
/** Consul waits 5 minutes when a blocking query says nothing, and 10 at most. */
export const defaultWaitMs = 300_000;
export const maxWaitMs = 600_000;
/** A wait is spread by up to this part of it, so that clients that began together do not come back together. Consul's jitter. */
export const waitJitterFraction = 16;
/** Pause before a call that met a change of leader is tried again, at most; the exact one is chosen at random. */
export const retryPauseMs = 100;
/** How long a write waits for the answer of a leader after another one is known: its answer may have been sent already. */
export const movedGraceMs = 500;
/** Sessions outlive their TTL up to this many times: renewals may be late. Consul's multiplier. */
export const ttlMultiplier = 2;
export const sessionTtlMaxMs = 24 * 3_600_000;
/** How long the leader gathers coordinates before it writes them, how many it writes at a time, and how many it keeps. Consul's numbers. */
export const coordinatePeriodMs = 5_000;
export const coordinateBatch = 128;
export const maxCoordinates = 640 * 64;
/** Attempts to end a session whose TTL ran out, and the pause after the first; doubled each time. Consul's numbers. */
export const maxInvalidateAttempts = 6;
export const invalidateRetryMs = 10_000;
/** Deletes stay visible to watchers of their prefix so long, collected in steps. Consul's tombstone TTL and granularity. */
export const tombstoneTtlMs = 15 * 60_000;
export const tombstoneGranularityMs = 30_000;
/** A removal from the catalog is kept in mind so long: an agent that is away for longer is forgotten by the pool too (`deadAfterMs`). */
export const removalTtlMs = 72 * 3_600_000;
/** How often the leader looks for older ones. */
export const removalLookMs = 3_600_000;
/** How often the leader removes tokens that have expired, which are refused from the moment on, and those of removed nodes. */
export const expiredTokensLookMs = 5_000;
/** Pause after access control was copied from the primary datacenter, so that many changes make few copies, and after a failure. Consul copies once a second at most. */
export const aclReplicationPauseMs = 1_000;
export const aclReplicationRetryMs = 5_000;
/** How often the leader compares the servers it knows with the catalog. Consul's reconcile interval. */
export const reconcileIntervalMs = 60_000;
/** After a comparison of all members with the catalog, the next one waits this many times as long as that took. */
export const reconcileRest = 4;
/** Members that are compared at a time: what is written of them shares a round of the log, and no turn of the event loop gets long. */
export const reconciledAtOnce = 64;
/** In any half minute the leader lets at most this share of the members fail in the catalog, but always so many: what falls silent all at once is mostly back soon. */
export const massFailedShare = 0.25;
export const massFailedLeast = 8;
export const massFailedWindowMs = 30_000;
/** How often it looks whether a server went silent: a share of `failedAfterMs`. */
export const memberCheckMs = 1_000;
/** A server out of contact for so long counts as failed: what Consul's gossip needs to notice it on a LAN, or so. */
export const failedAfterMs = 10_000;
/**
 * Tasks of a member are run elsewhere when it has been suspected for so long, by so many: as long as gossip takes to declare a member of a small pool dead. In a
 * pool of thousands it takes three times as long, since refuting takes longer there.
 */
export const presumedLostMs = 5_000;
export const presumedLostAccusers = 2;
/** How often the leader looks at suspicions while there are any. */
export const suspicionLookMs = 500;
/** A server that has not answered the leader for so long gets new tasks last. Several heartbeats; one that is only slow misses little. */
export const silentServerMs = 2_000;
/** A failed server is removed by autopilot on its own only after this, serf's `reconnect_timeout`; sooner when a new server takes its place. */
export const deadAfterMs = 72 * 3_600_000;
/** With a gossip pool, which tells when it comes back, a failed server is removed after this. Consul's autopilot looks every 10 s. */
export const pooledDeadAfterMs = 10_000;
/** A server's word to begin a cluster with certain others holds for so long, and whoever gathers such words begins within the half of it. */
export const pledgeMs = 10_000;
/** How often a server that waits for others looks whether they are there. */
export const foundingIntervalMs = 1_000;
/** How often autopilot asks the servers how they are, and acts on it. Consul's `ServerHealthInterval`. */
export const healthIntervalMs = 2_000;
/** Pause before duties of a new leader that failed to start are tried again. */
export const dutiesRetryMs = 1_000;
/** Keys under lock-delay remembered; the soonest to end are forgotten first. */
export const maxLockDelays = 65_536;
/** How often a server without a leader calls at the addresses it knows. */
export const contactIntervalMs = 1_000;
/** How often the leader looks whether a server announced another address than raft's configuration has. */
export const addressCheckMs = 2_000;
/** A restore comes through the log in entries of this size: each is taken in within a few milliseconds on every server… */
export const restorePieceBytes = 128 * 1024;
/** …and so many are on their way at a time. */
export const restoreAhead = 16;
/** A longer name of a query is not searched by a template's expression: host names end at 253 characters. */
export const maxTemplateName = 1024;
/** A template's brackets, calls and texts within each other: deeper ones are refused, since each takes room on the stack. */
export const maxTemplateDepth = 128;
/** Different reads that are held for others who ask the same, and rows in all of them: with their texts a kilobyte each. They go with the next change of the catalog. */
export const maxSharedReads = 1_024;
export const maxSharedRows = 20_000;
/** How long one read of the journal waits, and how long it gathers when something has come: readers hear at most four times a second. */
export const maxJournalWaitMs = 20_000;
export const journalPauseMs = 250;
/** How long somebody waits for an entry to follow. */
export const maxTraceWaitMs = 10_000;
/** How often the leader queries the servers' versions until all of them are upgraded. */
export const VERSION_POLL_MS = 500;
/** How long a new leader holds version-dependent writes while a server has not responded. */
export const VERSION_NEGOTIATION_MS = 3_000;
