/** Connection timeout. Matches Go's default dialer, which Consul's client uses. */
export const CONNECT_TIMEOUT_MS = 30_000;
/**
 * Maximum size of a buffered response body. It fits a list of a million keys but stops a runaway
 * response from exhausting memory. Snapshots are streamed instead.
 */
export const MAX_CLIENT_RESPONSE_BYTES = 1024 * 1024 * 1024;
/** Maximum length of the response text that is included in an error message. */
export const MAX_ERROR_TEXT_CHARS = 8192;
