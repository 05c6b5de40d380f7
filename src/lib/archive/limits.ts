/** Size of a read or write of file data. Larger chunks are not faster. */
export const CHUNK_BYTES = 256 * 1024;
/**
 * Maximum size of a header extension or a link message, which are held in memory. It allows the
 * largest sparse map that GNU tar's older formats are likely to contain.
 */
export const MAX_METADATA_BYTES = 8 * 1024 * 1024;
/**
 * Maximum number of data ranges in a sparse file. The writer stores the rest of a more fragmented
 * file in full, and the reader rejects such a file.
 */
export const MAX_EXTENTS = 1_000_000;
/** The record to which tar pads an archive by default. */
export const DEFAULT_RECORD_BYTES = 10 * 1024;
/** Trailing zeros up to this size are accepted even if no record size explains them. */
export const MAX_PLAIN_PADDING_BYTES = 64 * 1024;
/** The largest record to which an archive may be padded, that of `tar -b 8192`. */
export const MAX_RECORD_BYTES = 4 * 1024 * 1024;
/** The smallest run of zeros that counts as a hole when the file system cannot be asked. */
export const HOLE_BYTES = 4096;
/** Linux's limit for the value of an extended attribute, and for the list of their names. */
export const MAX_XATTR_BYTES = 64 * 1024;
/**
 * Bytes written between two flushes and checks of the free space. Gigabytes of unwritten data would
 * delay the syncs of a Raft log on the same disk.
 */
export const FLUSH_INTERVAL_BYTES = 32 * 1024 * 1024;
/** Extraction leaves this share of a file system free for the store and other workloads. */
export const FREE_SPACE_SHARE = 0.05;
/** Upper limit of the space that extraction leaves free. */
export const MAX_FREE_SPACE_BYTES = 1024 * 1024 * 1024;
/** Maximum number of warnings that are listed. The rest are counted. */
export const MAX_WARNINGS = 10;
/** Time allowed for connecting and for the TLS handshake. */
export const LINK_CONNECT_TIMEOUT_MS = 15_000;
/** Maximum number of connections that have not authenticated yet. */
export const MAX_PENDING_CONNECTIONS = 64;
