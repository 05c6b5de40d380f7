/**
 * Maximum number of unknown fields that get individual warnings. A larger number of unknown fields
 * usually has a single cause.
 */
export const MAX_UNKNOWN_FIELD_WARNINGS = 10;
/** Approximate size of the chunks in which a list is encoded. */
export const LIST_CHUNK_BYTES = 128 * 1024;
/** Number of list rows that one step serializes, which takes a few milliseconds at most. */
export const LIST_ROWS_PER_STEP = 64;
