/**
 * Maximum body size of a cluster request. It fits a base64-encoded config of 1,000 KiB plus the
 * other fields.
 */
export const MAX_BODY_BYTES = 2 * 1024 * 1024;
/** Maximum size of the request line and headers, which carry filters and registry credentials. */
export const MAX_REQUEST_HEADER_BYTES = 64 * 1024;
/** Timeout for receiving a request head. */
export const READ_HEADER_TIMEOUT_MS = 60_000;
/** Timeout for engine ping and version requests, to which a healthy engine responds immediately. */
export const ENGINE_PROBE_TIMEOUT_MS = 5_000;
/**
 * The newest and oldest supported API versions, which match Docker 20.10. If the engine reports its
 * own versions, those are used instead.
 */
export const API_VERSION = "1.41";
export const MIN_API_VERSION = "1.12";
