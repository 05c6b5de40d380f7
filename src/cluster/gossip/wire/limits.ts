/**
 * Maximum nesting depth of compression and compound layers. Memberlist nests only two layers. The
 * limit prevents CPU exhaustion.
 */
export const MAX_MESSAGE_NESTING_DEPTH = 8;
/**
 * Maximum decompressed message size. Fits a push/pull of thousands of members while stopping
 * decompression bombs.
 */
export const MAX_DECOMPRESSED_BYTES = 20 * 1024 * 1024;
/**
 * Maximum size of a stream message to compress. Larger ones are sent uncompressed, because
 * compressing is several times slower than a LAN transfer.
 */
export const MAX_COMPRESSION_INPUT_BYTES = 32 * 1024;
/**
 * Maximum size of a decompressed datagram. Senders limit datagrams to 1,400 bytes, but receivers
 * must accept the largest UDP payload.
 */
export const MAX_DECOMPRESSED_DATAGRAM_BYTES = 256 * 1024;
/** Maximum size of an encrypted stream message. Matches memberlist. */
export const MAX_ENCRYPTED_STREAM_BYTES = 20 * 1024 * 1024;
/** Maximum nodes in a push/pull. Far above any real pool; bounds memory use before validation. */
export const MAX_PUSH_PULL_NODES = 100_000;
/** Maximum nesting depth when skipping an unknown field. */
export const MAX_UNKNOWN_FIELD_DEPTH = 16;
/** Maximum bytes scanned across all attempts to decode one stream message. */
export const MAX_STREAM_SCAN_BYTES = 16 * MAX_DECOMPRESSED_BYTES;
