/**
 * Default request timeout. The engine usually responds in milliseconds; this is ten times the worst
 * latency observed under load.
 */
export const DOCKER_REQUEST_TIMEOUT_MS = 60_000;
/** Maximum size of a buffered response. Inspecting 10,000 containers returns a few megabytes. */
export const RESPONSE_MAX_BYTES = 64 * 1024 * 1024;
/**
 * Maximum frame size. The engine splits log lines at 16 KiB and copies streams in 32 KiB chunks, so
 * a much larger frame is invalid.
 */
export const FRAME_MAX_BYTES = 16 * 1024 * 1024;
/**
 * Maximum event size. An event is a few hundred bytes, or a few kilobytes with container labels.
 */
export const EVENT_MAX_BYTES = 4 * 1024 * 1024;
/** The newest version of the Engine API that this client was written for. */
export const API_VERSION = "1.47";
/** Idle time on the event stream after which the engine is pinged, to detect a dead TCP peer. */
export const EVENT_STREAM_IDLE_TIMEOUT_MS = 30_000;
/** Initial delay before reopening the event stream. Doubles up to `EVENTS_RETRY_MAX_MS`. */
export const EVENTS_RETRY_MIN_MS = 50;
export const EVENTS_RETRY_MAX_MS = 2_000;
/** Output beyond this size is read in time slices. An ordinary probe never waits for one. */
export const UNPACED_OUTPUT_BYTES = 256 * 1024;
