/** An ordinary call: the engine answers in milliseconds; ten times as long as a loaded machine has been seen to take. */
export const CALL_TIMEOUT_MS = 60_000;
/** The largest answer that is read whole: `inspect` of ten thousand containers has some megabytes. */
export const ANSWER_MAX_BYTES = 64 * 1024 * 1024;
/** The engine cuts lines of logs at 16 KiB and copies streams in pieces of 32 KiB; a longer frame is something else. */
export const FRAME_MAX_BYTES = 16 * 1024 * 1024;
/** One event of the engine is some hundred bytes, with all labels of a container some kilobytes. */
export const EVENT_MAX_BYTES = 4 * 1024 * 1024;
/** The newest version of the Engine API that this client was written for. */
export const API_VERSION = "1.44";
/** Without an event for so long the engine is asked whether it is still there: a dead peer of a TCP connection says nothing. */
export const EVENTS_SILENCE_MS = 30_000;
/** How soon a broken stream of events is opened again, doubling up to the second figure. */
export const EVENTS_RETRY_MIN_MS = 50;
export const EVENTS_RETRY_MAX_MS = 2_000;
