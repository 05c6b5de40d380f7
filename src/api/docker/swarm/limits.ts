/**
 * Maximum number of unknown fields that get individual warnings. A larger number of unknown fields
 * usually has a single cause.
 */
export const MAX_UNKNOWN_FIELD_WARNINGS = 10;
/** Number of list rows serialized per step, which takes well under a millisecond. */
export const LIST_SERIALIZATION_BATCH_SIZE = 16;
