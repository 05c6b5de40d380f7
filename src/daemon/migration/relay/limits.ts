/** The timeout of a request for the migration's own keys, excluding its wait time. */
export const RECORD_TIMEOUT_MS = 5_000;
/** The timeout for saving, restoring or listing a whole store. */
export const COPY_TIMEOUT_MS = 600_000;
/** The wait time of a blocking query that does not specify one. */
export const DEFAULT_WAIT_MS = 300_000;
