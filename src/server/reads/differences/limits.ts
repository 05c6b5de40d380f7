const MIB = 1024 * 1024;

/** The rows that one step reads, or checks against ACLs or a filter. That takes about 1 ms. */
export const ROWS_PER_LIST_STEP = 1_024;
/** The encoded bytes that one step hashes. That takes about 2 ms. */
export const HASHED_BYTES_PER_STEP = 128 * 1024;
/** Estimated memory of a row's hash and its references, apart from the row. */
export const HASHED_ROW_BYTES = 200;
/** Estimated memory of one reference to a row, and of one entry in a map. */
export const REFERENCE_BYTES = 8;
export const MAP_ENTRY_BYTES = 128;

/**
 * The earlier states of one list that a server retains. During a deploy of 70 changes per second,
 * that covers about 15 seconds. An agent that is further behind sends the hashes of its rows.
 */
export const MAX_RETAINED_LIST_STATES = 1_024;
/** Estimated memory of one list with its earlier states, and of all lists. */
export const MAX_LIST_HISTORY_BYTES = 64 * MIB;
export const MAX_LIST_HISTORIES_BYTES = 256 * MIB;
/**
 * A list is forgotten after this time without a read. It exceeds a blocking query's usual limit.
 */
export const LIST_HISTORY_IDLE_MS = 15 * 60_000;

/** The comparisons with a list's newest state that are kept for other agents. */
export const MAX_SHARED_COMPARISONS = 256;
/** An agent gathers the added rows before it applies them, so it gets a new listing beyond this. */
export const MAX_DIFFERENCE_BYTES = 4 * MIB;

/**
 * A server answers the blocking queries of one list at most at this interval, after a burst of
 * 5,000. A list that changes constantly then takes about a fifth of a core, and each response
 * covers more changes as the fleet grows.
 */
export const WATCHER_INTERVAL_MS = 0.5;
export const WATCHER_BURST_MS = 2_500;
export const MAX_WATCHER_DELAY_MS = 5_000;
