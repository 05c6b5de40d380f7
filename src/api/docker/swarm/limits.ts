/**
 * Maximum number of unknown fields to warn about individually. More than this usually share one
 * cause.
 */
export const MAX_WARNINGS = 10;
/** Number of list rows serialized per step, which takes well under a millisecond. */
export const LIST_CHUNK_ROWS = 16;
