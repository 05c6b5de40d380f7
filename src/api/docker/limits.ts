/** A body that concerns the cluster: a config of a thousand KiB in base64 fits, with room for the rest. */
export const MAX_BODY_BYTES = 2 * 1024 * 1024;
/** Bytes of a request's line and headers: registry credentials and filters stand there. */
export const MAX_HEAD_BYTES = 64 * 1024;
/** How long the head of a request may take to come. */
export const HEAD_TIMEOUT_MS = 60_000;
/** How long the engine may take to say what it is. It answers at once, or is not there. */
export const FACTS_TIMEOUT_MS = 5_000;
/** How long a container may take to start: a volume may have to be mounted from afar. */
export const START_TIMEOUT_MS = 600_000;
/** How long open requests get to end when the API closes. */
export const CLOSE_GRACE_MS = 1_000;
/** Newest and oldest version of the API that is spoken where no engine says another: those of Docker 20.10. */
export const API_VERSION = "1.41";
export const MIN_API_VERSION = "1.12";
/** Events of the cluster that can be asked for afterwards: as many as an engine keeps of its own. */
export const MAX_EVENTS_KEPT = 256;
/** Bytes of events that wait for a client that does not read; then it is cut off. */
export const MAX_EVENTS_BACKLOG_BYTES = 4 * 1024 * 1024;
/** Tasks whose line prefix one log stream caches. A followed service can replace tasks forever. */
export const MAX_LOG_PREFIXES = 16_384;
/** How long a list that is waited on is held at most, and when nothing is said: as in the HTTP API. */
export const MAX_WAIT_MS = 10 * 60_000;
export const DEFAULT_WAIT_MS = 5 * 60_000;
