/** How often a server checks whether a scheduled backup is due. */
export const BACKUP_CHECK_INTERVAL_MS = 5_000;
/**
 * Delay before retrying a failed backup, so that retries do not keep filling a nearly full disk.
 */
export const BACKUP_RETRY_MS = 60_000;

/** Time between two writes of the continuous backup. */
export const ARCHIVE_INTERVAL_MS = 1_000;
/** A write that takes longer is a problem, because the backup then lacks over five seconds. */
export const ARCHIVE_OVERDUE_MS = 4_000;
/** Memory for the entries that wait for the backup directory. */
export const MAX_UNARCHIVED_BYTES = 64 * 1024 * 1024;
/** Size of the entries in one frame, which is encoded and encrypted in one step. */
export const FRAME_TARGET_BYTES = 512 * 1024;
/** Size at which a log file ends. A new leader reads the last one to find its end. */
export const LOG_FILE_TARGET_BYTES = 16 * 1024 * 1024;
/** How often the leader rereads the log file that it writes. */
export const OPEN_FILE_REREAD_MS = 60_000;
/** How often it rereads the other files that lead to the latest write. */
export const CLOSED_FILE_REREAD_MS = 15 * 60_000;

/** Time after which an operation on a destination fails if it has made no progress. */
export const DESTINATION_TIMEOUT_MS = 15_000;
/** The slowest upload that meets its deadline, about one megabit per second. */
export const MIN_UPLOAD_BYTES_PER_MS = 128;
/** Concurrent operations on a directory. A hung one blocks one of Node's four I/O threads. */
export const MAX_DIRECTORY_OPERATIONS = 2;
