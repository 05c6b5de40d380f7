/** Maximum watches per agent. Each holds a blocking query on the agent's HTTP API. */
export const MAX_WATCHES_PER_AGENT = 1_024;
/**
 * Maximum concurrent handlers, since they share the machine with the agent. Further ones are
 * queued.
 */
export const MAX_CONCURRENT_HANDLERS = 32;
/**
 * A handler that runs longer than this is assumed to be blocked and no longer counts toward the
 * concurrency limit.
 */
export const SLOW_HANDLER_THRESHOLD_MS = 1_000;
/** Number of trailing bytes of handler output to log. Matches Consul. */
export const HANDLER_OUTPUT_MAX_BYTES = 4 * 1024;
/** Default timeout of an HTTP handler. Matches Consul. */
export const HTTP_HANDLER_TIMEOUT_MS = 10_000;
