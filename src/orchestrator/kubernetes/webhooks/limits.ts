/** Maximum number of concurrent calls to webhooks. A further call fails like any other error. */
export const MAX_WEBHOOK_CALLS = 128;
/** An idle connection to a pod occupies one of the leader's streams, so few are kept, briefly. */
export const MAX_IDLE_CONNECTIONS_PER_WEBHOOK = 4;
export const IDLE_CONNECTION_TIMEOUT_MS = 60_000;
/** Maximum size of a webhook's response, which may contain the largest object twice in base64. */
export const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
/** Conversion webhooks have no timeout of their own. */
export const CONVERSION_TIMEOUT_MS = 20_000;
/** Maximum number of pod templates, and of deletions, under review at once. */
export const MAX_RUNNING_REVIEWS = 16;
/** Maximum number of pods of one workload that a review sends, one after the other. */
export const MAX_PODS_PER_REVIEW = 16;
