/**
 * Maximum number of moves that one node takes part in at a time. More would share its disk and
 * network, and keep more workloads stopped for longer.
 */
export const MAX_MOVES_PER_NODE = 2;
/** Interval at which the leader checks transfers for timeouts and stopped tasks. */
export const TRANSFER_CHECK_INTERVAL_MS = 200;
/** A transfer fails if one of its nodes sends no report for this long. It outlasts an election. */
export const TRANSFER_SILENCE_TIMEOUT_MS = 30_000;
/** An export or import fails if its client has not connected to the node after this long. */
export const TRANSFER_CONNECT_TIMEOUT_MS = 60_000;
/**
 * A transfer fails if it copies nothing for this long. Listing millions of files or syncing a slow
 * disk takes minutes.
 */
export const TRANSFER_STALL_TIMEOUT_MS = 600_000;
/** Maximum length of a stored error or warning, which a node or a client supplies. */
export const MAX_TRANSFER_MESSAGE_LENGTH = 500;
/** Maximum number of stored warnings for one volume. */
export const MAX_TRANSFER_WARNINGS = 12;
/** A move returns if a replica is not ready after this long, which allows for a database's recovery. */
export const MOVE_START_TIMEOUT_MS = 600_000;
/** A move returns once a replica has failed this often on the new node. */
export const MAX_MOVE_START_FAILURES = 3;
