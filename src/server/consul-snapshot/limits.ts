/** Maximum size of one record. Consul's default limit for a value is 512 KB. */
export const MAX_RECORD_BYTES = 64 * 1024 * 1024;

/** Maximum nesting of lists and maps. Consul's deepest records have about ten levels. */
export const MAX_NESTING_DEPTH = 100;

/** Maximum number of warnings about individual records that a conversion reports. */
export const MAX_WARNINGS = 100;
