const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * The delay after a host's first failure, which then doubles. That makes four attempts in the
 * first hour, and Let's Encrypt allows five failed validations.
 */
export const MIN_RETRY_DELAY_MS = 5 * MINUTE_MS;
/** Let's Encrypt pauses a host that keeps failing more often than once a day. */
export const MAX_RETRY_DELAY_MS = 24 * HOUR_MS;
/** How often an attempt that was interrupted before its order starts again without a delay. */
export const MAX_IMMEDIATE_RESTARTS = 3;
/** Keeps a host below five failures per hour when a new route or an expiry cuts its delay. */
export const SHORTENED_RETRY_DELAY_MS = 15 * MINUTE_MS;
/** The first and the longest delay for all hosts while the CA or the account is unavailable. */
export const MIN_OUTAGE_DELAY_MS = 15_000;
export const MAX_OUTAGE_DELAY_MS = 10 * MINUTE_MS;

/** Let's Encrypt allows an account 300 orders in this period. */
export const ORDER_WINDOW_MS = 3 * HOUR_MS;
/** New hosts stop before renewals do, so that they cannot make a certificate expire. */
export const NEW_HOST_ORDER_LIMITS: SharedLimit = { namespace: 20, namespaces: 150, operator: 200 };
export const RENEWAL_ORDER_LIMITS: SharedLimit = { namespace: 40, namespaces: 260, operator: 290 };

/** Let's Encrypt allows a registered domain 50 certificates in this period, besides renewals. */
export const DOMAIN_WINDOW_MS = 7 * 24 * HOUR_MS;
export const DOMAIN_LIMITS: SharedLimit = { namespace: 20, namespaces: 40, operator: 50 };

/** A certificate is renewed after two thirds of its lifetime, or half if that is below this. */
export const SHORT_LIFETIME_MS = 10 * 24 * HOUR_MS;
/** How often the CA is asked for a renewal window by default, and how soon after a failure. */
export const RENEWAL_INFO_INTERVAL_MS = 6 * HOUR_MS;
export const RENEWAL_INFO_RETRY_MS = HOUR_MS;
/** Prevents a loop of orders if every window is in the past, as with a wrong clock. */
export const MIN_SUGGESTED_RENEWAL_AGE_MS = HOUR_MS;
/** The shortest `Retry-After` that is honored for a renewal window. */
export const MIN_RENEWAL_INFO_INTERVAL_MS = MINUTE_MS;
/** Exceeds a namespace's share of new orders, so that its slow hosts leave room for others. */
export const MAX_CONCURRENT_ATTEMPTS = NEW_HOST_ORDER_LIMITS.namespace + 4;
/** How often a request is repeated because the CA has rejected its nonce. */
export const MAX_NONCE_RETRIES = 5;
/** Some CAs validate or sign before they respond. */
export const REQUEST_TIMEOUT_MS = MINUTE_MS;
/** How long an attempt polls its order. */
export const ATTEMPT_TIMEOUT_MS = 2 * MINUTE_MS;
/** The first and the longest interval for polling an order. */
export const MIN_POLL_INTERVAL_MS = 500;
export const MAX_POLL_INTERVAL_MS = 5_000;
/** How long validation waits for a node that does not acknowledge a challenge. */
export const CHALLENGE_ACK_TIMEOUT_MS = 15_000;
/** Maximum size of a response from the CA. */
export const MAX_RESPONSE_BYTES = 256 * 1024;
/** Maximum length of a stored error message. */
export const MAX_PROBLEM_LENGTH = 500;
/** Maximum number of rows in one write. */
export const MAX_CHANGES_PER_WRITE = 100;
/** The first and the longest delay after the store has refused a write. */
export const MIN_WRITE_RETRY_MS = 1_000;
export const MAX_WRITE_RETRY_MS = MINUTE_MS;

/** A rate limit that tenants share. */
export interface SharedLimit {
  /** The most that one namespace may use. */
  readonly namespace: number;
  /** The total use at which all namespaces wait. */
  readonly namespaces: number;
  /** The total use at which the operator's routes wait too. */
  readonly operator: number;
}
