/** Maximum number of concurrent calls to webhooks. A further call fails like any other error. */
export const MAX_WEBHOOK_CALLS = 128;
/** An idle connection to a pod occupies one of the leader's streams, so few are kept, briefly. */
export const MAX_IDLE_CONNECTIONS_PER_WEBHOOK = 4;
export const IDLE_CONNECTION_TIMEOUT_MS = 60_000;
/** Maximum size of a webhook's response, which may contain the largest object twice in base64. */
export const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
/** Conversion webhooks have no timeout of their own. */
export const CONVERSION_TIMEOUT_MS = 20_000;
/** Maximum number of pod templates under review at once, and how long another one waits. */
export const MAX_TEMPLATE_REVIEWS = 16;
export const TEMPLATE_REVIEW_WAIT_MS = 250;
