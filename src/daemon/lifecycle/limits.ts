/** Maximum size of a join response, which holds a few certificates, keys and addresses. */
export const MAX_JOIN_RESPONSE_BYTES = 4 * 1024 * 1024;
/** Retry delay after a failed admission request. */
export const ADMISSION_RETRY_MS = 500;
/**
 * Retry delay after the swarm has rejected the node. Only an operator can fix the cause of such a
 * rejection.
 */
export const RETRY_DELAY_AFTER_REJECTION_MS = 10_000;
/** How long `swarm init` and `swarm join` wait for the node to be admitted. Matches Docker. */
export const ADMISSION_TIMEOUT_MS = 20_000;
/**
 * How long `swarm init` and `swarm join` wait for the admitted node to report its description. If
 * Docker Engine is down, the description never arrives.
 */
export const NODE_DESCRIPTION_TIMEOUT_MS = 5_000;
/** Timeout for sending a join request and for receiving its response. */
export const JOIN_REQUEST_TIMEOUT_MS = 10_000;
/**
 * Maximum number of queued membership changes. Each change takes seconds, so a longer queue
 * suggests that a script is sending requests in a loop.
 */
export const MAX_QUEUED_MEMBERSHIP_CHANGES = 10;
/**
 * How long to wait for a node's logs before reporting the node as unavailable. The log request is
 * sent by gossip and normally reaches all nodes within a second.
 */
export const LOG_IDLE_TIMEOUT_MS = 5_000;
/** How long a log reader's long poll blocks on the leader. */
export const LOG_POLL_TIMEOUT_MS = 1_000;
/** Size of the chunks in which logs are sent. */
export const LOG_CHUNK_BYTES = 64 * 1024;
/**
 * While a node streams a task's logs, it checks at this interval whether the reader is still
 * connected.
 */
export const LOG_READER_CHECK_INTERVAL_MS = 15_000;
/**
 * Maximum time that one RPC blocks while the in-flight requests to a task drain. This is well below
 * the RPC timeout.
 */
export const MAX_DRAIN_RPC_WAIT_MS = 10_000;
/**
 * How long a leaving node waits for its tasks to start on other nodes. Starting them may require a
 * slow image pull, but the timeout is short so that the leave does not appear to hang.
 */
export const NODE_DRAIN_TIMEOUT_MS = 10_000;
/** Interval at which a leaving node checks whether its tasks have moved to other nodes. */
export const NODE_DRAIN_POLL_INTERVAL_MS = 20;
/**
 * How long a stopping agent waits for the leader to record the stop. The wait is short because the
 * cluster may have no leader.
 */
export const SHUTDOWN_NOTIFY_TIMEOUT_MS = 3_000;
/** How long a request about the unlock key waits for this manager to catch up with the leader. */
export const CATCH_UP_TIMEOUT_MS = 10_000;
/**
 * Poll interval while catching up. A follower usually learns of a commit within a few milliseconds.
 */
export const CATCH_UP_POLL_INTERVAL_MS = 10;
/**
 * How long the request that activates workloads waits for all agents to become nodes. They normally
 * need less than a second.
 */
export const ACTIVATION_TIMEOUT_MS = 10_000;
/** Interval at which that request checks the nodes. Each check reads all members and nodes. */
export const ACTIVATION_POLL_INTERVAL_MS = 50;
/** How long an agent that is not a node runs its usage monitor: long enough for one sample. */
export const REQUESTED_SAMPLING_MS = 4_000;

/** Delay before a node repeats a promotion or demotion that failed before its agent stopped. */
export const ROLE_RETRY_DELAY_MS = 10_000;
