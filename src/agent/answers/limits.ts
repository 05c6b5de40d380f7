const MIB = 1024 * 1024;

/**
 * Estimated memory of an agent's answers. An instance takes about 2 KB. Each kind has its own space,
 * so that neither unknown names nor HTTP reads can evict the answers that DNS needs in an outage.
 */
export const MAX_ANSWER_BYTES = { dns: 32 * MIB, empty: MIB, http: 16 * MIB } as const;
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
