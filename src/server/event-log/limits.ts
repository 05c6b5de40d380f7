/**
 * Events retained per buffer. Covers hours in a quiet cluster, or about a minute of continuous
 * writes.
 */
export const MAX_BUFFER_EVENTS = 4_000;
/**
 * Bytes of keys, values and other text retained per buffer. The oldest events are evicted first.
 */
export const MAX_BUFFER_BYTES = 16 * 1024 * 1024;
/**
 * An event is merged with an occurrence that is at most this old. It exceeds the longest restart
 * backoff, so that a crash loop remains one event.
 */
export const MERGE_WINDOW_MS = 15 * 60_000;
