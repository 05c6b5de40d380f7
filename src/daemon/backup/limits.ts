/** How often a server checks whether a scheduled backup is due. */
export const BACKUP_CHECK_INTERVAL_MS = 5_000;
/**
 * Maximum delay before retrying a failed backup. Frequent retries would keep filling a full disk.
 */
export const BACKUP_RETRY_MS = 60_000;
/** A scheduled backup that takes longer is a problem, even if it is making progress. */
export const BACKUP_TIMEOUT_MS = 30 * 60_000;
/** Time for which a server that is stopping waits for the destination. */
export const STOP_GRACE_MS = 2_000;

/** Time between two writes of the continuous backup. */
export const ARCHIVE_INTERVAL_MS = 1_000;
/** A write that takes longer is a problem, because the backup then lacks over five seconds. */
export const ARCHIVE_OVERDUE_MS = 4_000;
/** Memory for the entries that wait for the backup directory. */
export const MAX_UNARCHIVED_BYTES = 64 * 1024 * 1024;
/** Size of the entries in one frame, which is encoded and encrypted in one step. */
export const FRAME_TARGET_BYTES = 512 * 1024;
/** Size at which a log object ends. Readers hold a whole object in memory. */
export const LOG_OBJECT_TARGET_BYTES = 4 * 1024 * 1024;
/** Frames that are merged into one object. A busy store writes them in five minutes. */
export const LOG_OBJECT_TARGET_FRAMES = 300;
/** Time for which the originals of a merged object remain, for readers that have listed them. */
export const MERGED_LOG_GRACE_MS = 5 * 60_000;
/** Age at which a partial log file cannot belong to a running write. */
export const ABANDONED_LOG_AGE_MS = 10 * 60_000;
/** How often the leader rereads the objects that lead to the latest write. */
export const REREAD_INTERVAL_MS = 15 * 60_000;

/** Time after which an operation on a destination fails if it has made no progress. */
export const DESTINATION_TIMEOUT_MS = 15_000;
/** The slowest upload that meets its deadline, about one megabit per second. */
export const MIN_UPLOAD_BYTES_PER_MS = 128;
/** Concurrent operations on a directory. A hung one blocks one of Node's four I/O threads. */
export const MAX_DIRECTORY_OPERATIONS = 2;
/** S3 allows 10,000 parts of at least 5 MiB, so this size limits a snapshot to 78 GiB. */
export const S3_PART_BYTES = 8 * 1024 * 1024;
/** How often a server lists its bucket. S3 charges as much for a listing as for an upload. */
export const S3_POLL_INTERVAL_MS = 60_000;
