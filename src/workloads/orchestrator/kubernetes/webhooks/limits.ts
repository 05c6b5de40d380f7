/** Maximum size of a webhook's response, which may contain the largest object twice in base64. */
export const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
/** Conversion webhooks have no timeout of their own. */
export const CONVERSION_TIMEOUT_MS = 20_000;
/** Maximum number of pod templates, and of deletions, under review at once. */
export const MAX_RUNNING_REVIEWS = 16;
/** Maximum number of pods of one workload that a review sends, one after the other. */
export const MAX_PODS_PER_REVIEW = 16;
