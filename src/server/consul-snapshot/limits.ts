/** Maximum size of one record. Consul's default limit for a value is 512 KB. */
export const MAX_RECORD_BYTES = 64 * 1024 * 1024;

/** Maximum nesting of lists and maps. Consul's deepest records have about ten levels. */
export const MAX_NESTING_DEPTH = 100;

/** Maximum number of warnings about individual records that a conversion reports. */
export const MAX_WARNINGS = 100;

/**
 * Maximum values in one record. One byte can encode an empty map, which takes 200 bytes of heap.
 */
export const MAX_RECORD_VALUES = 300_000;

/** Input size after which a batch of decoded records ends, so that few of them exist at once. */
export const RECORD_BATCH_BYTES = 256 * 1024;
