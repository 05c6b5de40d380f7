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
/** The smallest run of zeros that counts as a hole when the file system cannot be asked. */
export const HOLE_BYTES = 4096;
/** Time allowed for connecting and for the TLS handshake. */
export const LINK_CONNECT_TIMEOUT_MS = 15_000;
/** Maximum number of connections that have not authenticated yet. */
export const MAX_PENDING_CONNECTIONS = 64;
