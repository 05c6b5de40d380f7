/** Maximum size of `meta.json` or `SHA256SUMS`. Metadata for 100 servers takes about 20 KB. */
export const MAX_ARCHIVE_METADATA_BYTES = 1024 * 1024;

/**
 * Maximum state size, set above what a server could hold in memory. Prevents a decompression bomb
 * from filling the disk.
 */
export const MAX_STATE_BYTES = 64 * 1024 ** 3;

/** Level 1 is about five times faster than the default of 6, and the file is about 10% larger. */
export const GZIP_LEVEL = 1;
