/**
 * Maximum decompressed message size. Fits a push/pull of thousands of members while stopping
 * decompression bombs.
 */
export const MAX_DECOMPRESSED_BYTES = 20 * 1024 * 1024;
/** Maximum size of an encrypted stream message. Matches memberlist. */
export const MAX_ENCRYPTED_STREAM_BYTES = 20 * 1024 * 1024;
/** Maximum nodes in a push/pull. Far above any real pool; bounds memory use before validation. */
export const MAX_PUSH_PULL_NODES = 100_000;
/** Maximum bytes scanned across all attempts to decode one stream message. */
export const MAX_STREAM_SCAN_BYTES = 16 * MAX_DECOMPRESSED_BYTES;
