const MIB = 1024 * 1024;

/**
 * Estimated memory of an agent's answers. An instance takes about 2 KB. Each kind has its own space,
 * so that neither unknown names nor HTTP reads can evict the answers that DNS needs in an outage.
 */
export const MAX_ANSWER_BYTES = {
  /** DNS answers with records. */
  dns: 32 * MIB,
  /** DNS answers without records. */
  empty: MIB,
  /** Stale HTTP reads, and the permissions of tokens. */
  http: 16 * MIB,
  /** Reads with `?cached`. */
  cached: 64 * MIB,
} as const;
/** Each answer with `?cached` holds a blocking query on a server, which limits their number. */
export const MAX_CACHED_ANSWERS = 1_024;
/** Such an answer is forgotten after this time without a read, as in Consul. */
export const CACHED_ANSWER_IDLE_MS = 72 * 3_600_000;
/**
 * How long such a read waits for the servers to check its token, before it gets the last answer.
 */
export const REAUTHORIZATION_WAIT_MS = 1_000;
/** A server's answers refer to the rows of its state, and so take far less than their estimate. */
export const SERVER_ANSWER_BYTES_FACTOR = 8;
/** Estimated memory of an entry apart from its key and its answer. */
export const ENTRY_BYTES = 256;
/** Estimated memory of a row in a map, which is not measured. */
export const MIN_ROW_BYTES = 128;
/** DNS reuses an answer of many rows for this long, however often it changes. */
export const LARGE_ANSWER_REUSE_MS = 1_000;
/** Just under a second, which is the shortest common retry interval of DNS clients. */
export const FIRST_REFETCH_DELAY_MS = 900;
/** A server stores the answer to a question that is asked twice within this time. */
export const REPEAT_WINDOW_MS = 10_000;

/**
 * An agent holds the lists within these estimated sizes. A smaller one has about 30 instances or
 * 300 small keys, and is sent whole more cheaply than it is compared.
 */
export const MIN_HELD_LIST_BYTES = 64 * 1024;
export const MAX_HELD_LIST_BYTES = 32 * MIB;
export const MAX_HELD_LISTS_BYTES = 64 * MIB;
/**
 * A list is forgotten after this time without a read. It exceeds a blocking query's usual limit.
 */
export const HELD_LIST_IDLE_MS = 15 * 60_000;
/** A change costs the agent one page, which has about this size or this many rows. */
export const HELD_PAGE_BYTES = 128 * 1024;
export const MAX_HELD_PAGE_ROWS = 256;
/** A listing that came in one piece stays one page up to these sizes, until it changes. */
export const MAX_UNSPLIT_LIST_BYTES = 2 * MIB;
export const MAX_UNSPLIT_LIST_ROWS = 2_048;
