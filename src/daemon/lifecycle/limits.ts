/** Largest response to a join request. It holds a few certificates, keys and addresses. */
export const MAX_JOIN_RESPONSE_BYTES = 4 * 1024 * 1024;
/** How long an agent waits before it asks its servers again to be taken for a node. */
export const ENROL_AGAIN_MS = 500;
/** A server that has not heard its leader for so long is not asked what there is to do. */
export const FOLLOW_STALE_MS = 10_000;
/** The same where the swarm has refused it: only a command changes that. */
export const REFUSED_AGAIN_MS = 10_000;
/** How long `swarm init` and `swarm join` wait for the node to be one. Docker's 20 s. */
export const ADMISSION_MS = 20_000;
/** How long they then wait until the cluster knows what the node is. An engine that is away tells nobody. */
export const DESCRIPTION_MS = 5_000;
/** Life of a manager's certificate, renewed after half of it. Swarm's 90 days. */
export const CERTIFICATE_DAYS = 90;
/** What a newcomer tells of itself fits in a few hundred bytes. */
export const maxAdmissionBytes = 16_384;
/** How long a newcomer may take to say it, and how long it waits for the answer. */
export const REQUEST_MS = 10_000;
/** Changes of a node's place that may wait for the one under way: each takes seconds, and more than a few come from a script gone wild. */
export const maxWaitingChanges = 10;
/** A node that says nothing for so long is named as missing by whoever reads the output of its tasks. An event reaches all nodes within a second. */
export const LOG_SILENCE_MS = 5_000;
/** How long a reader's question for more output waits on the leader. */
export const LOG_WAIT_MS = 1_000;
/** Output travels in pieces of this size. */
export const LOG_PIECE_BYTES = 64 * 1024;
/** While it follows a task, a node looks so often whether anybody still reads. */
export const LOG_LOOK_MS = 15_000;
/** A call that waits for the last answers of a task ends well before calls between agents do. */
export const RETIRE_PIECE_MS = 10_000;
/** Addresses in an answer to a container over UDP: as many as fit. Consul's limit of three is for old resolvers elsewhere. */
export const CONTAINER_ANSWERS = 100;
/** How long a node that leaves waits for its tasks to run elsewhere: an image may have to be fetched there, but a leave that takes minutes would look stuck. */
export const HAND_OVER_MS = 10_000;
/** And how often it looks. */
export const HAND_OVER_LOOK_MS = 20;
/** How long a stopping agent waits for the leader to record the stop. There may be no leader. */
export const STOP_ANNOUNCEMENT_MS = 3_000;
/** How long a request about the unlock key waits for this manager to catch up with the leader. */
export const CATCH_UP_TIMEOUT_MS = 10_000;
/** A follower usually learns of a commit within a few milliseconds. */
export const CATCH_UP_POLL_MS = 10;
