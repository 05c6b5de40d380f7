/**
 * Backoff after a failed query: the base times the square of the failure count, up to the maximum.
 * Matches Consul.
 */
export const RETRY_BASE_MS = 5_000;
export const RETRY_MAX_MS = 180_000;
/**
 * Pause after a response with an unchanged index, to avoid a busy loop against an agent that does
 * not block.
 */
export const UNCHANGED_INDEX_RETRY_DELAY_MS = 1_000;
