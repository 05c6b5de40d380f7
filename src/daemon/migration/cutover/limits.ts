/** The longest pause unless the operator sets another. Few clients time out sooner. */
export const DEFAULT_MAX_PAUSE_MS = 10_000;
/** The longest pause that an operator or a stored record can ask for. */
export const MAX_PAUSE_MS = 300_000;
/** How long a request waits beyond the pause before it fails, like Consul's `rpc_hold_timeout`. */
export const HOLD_GRACE_MS = 7_000;
/** Requests that one agent holds at a time. Each keeps its connection and its body. */
export const MAX_HELD_REQUESTS = 10_000;
/** The wait time of an agent's blocking query for the record. */
export const RECORD_WAIT_MS = 5_000;
/** How long an agent trusts the record after it began to read it. It covers two such queries. */
export const RECORD_LEASE_MS = 3 * RECORD_WAIT_MS;
/** The delay before a failed request for the record is repeated. */
export const RECORD_RETRY_MS = 200;
/** The interval of the checks for finished writes and for confirmations. */
export const CONFIRMATION_POLL_MS = 25;
/** How long the source must stay unchanged, so that a fast copy also reveals direct writers. */
export const QUIET_PERIOD_MS = 1_000;
/** The number of agents or keys that one message names. */
export const MAX_LISTED_NAMES = 10;
