/**
 * Default request timeout. The engine usually responds in milliseconds; this is ten times the worst
 * latency observed under load.
 */
export const DOCKER_REQUEST_TIMEOUT_MS = 60_000;
/** The newest version of the Engine API that this client was written for. */
export const API_VERSION = "1.47";
/** Output beyond this size is read in time slices. An ordinary probe never waits for one. */
export const UNPACED_OUTPUT_BYTES = 256 * 1024;
