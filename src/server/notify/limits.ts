/** Every receiver has its own notices, which the quota always admits, so both are limited. */
export const MAX_RECEIVERS = 16;
/** Further problems are sent when earlier ones end. Critical problems have half of it reserved. */
export const MAX_NOTICES_PER_RECEIVER = 500;
/** Each scan compares every problem with every silence. */
export const MAX_SILENCES = 100;
/** Keeps a log entry below about 200 KB. */
export const MAX_NOTICES_PER_WRITE = 100;
/** Applies to each URL, secret, address, pattern and comment. */
export const MAX_SETTING_LENGTH = 2_048;
/** Mail servers commonly refuse more recipients than this. */
export const MAX_RECIPIENTS = 50;

/** The range of a receiver's delay. */
export const MIN_DELAY_MS = 1_000;
export const MAX_DELAY_MS = 24 * 3_600_000;
/** A forgotten silence must end at some point. */
export const MAX_SILENCE_MS = 366 * 24 * 3_600_000;

/** The leader looks for problems ten times per delay, within this range. */
export const MIN_SCAN_INTERVAL_MS = 500;
export const MAX_SCAN_INTERVAL_MS = 5_000;
/** The pause after a scan is at least this many times its duration, which bounds its CPU share. */
export const SCAN_PAUSE_MULTIPLIER = 10;
/** A stall during a scan must not stop notifications for ten times as long. */
export const MAX_SCAN_PAUSE_MS = 20_000;
/**
 * A new leader watches a problem for this long, or for the delay if that is shorter, because its
 * first view of the cluster can be wrong.
 */
export const WARM_UP_MS = 10_000;
/** The time that a new leader gets to find a problem that was only in its predecessor's memory. */
export const REDISCOVERY_MS: ReadonlyMap<string, number> = new Map([
  ["backup-failing", 15 * 60_000],
  ["port-closed", 2 * 60_000],
]);
/** The pause between two messages to one receiver is its delay, but at most this. */
export const MAX_MESSAGE_GAP_MS = 60_000;

/** A server that has no leader for less than this time sees an ordinary election. */
export const ELECTION_GRACE_MS = 5_000;
/** How often each server checks whether it has a leader. */
export const QUORUM_CHECK_INTERVAL_MS = 1_000;
/** How long a message about an outage waits for the local disk, which may be the cause. */
export const NOTICE_SAVE_TIMEOUT_MS = 1_000;
/** A server that does not respond within this time is not expected to report a lost quorum. */
export const SERVER_PROBE_TIMEOUT_MS = 2_000;

/** The time for one attempt. It is shorter than the timeout of the RPC that sends a test. */
export const DELIVERY_TIMEOUT_MS = 15_000;
/** The pause after a failed attempt doubles within this range. */
export const MIN_RETRY_MS = 2_000;
export const MAX_RETRY_MS = 5 * 60_000;
/** A wrong `Retry-After` header must not silence a receiver for longer than this. */
export const MAX_RETRY_AFTER_MS = 3_600_000;
/** After this many failed attempts in a row, the receiver is a problem in the overview. */
export const FAILURES_BEFORE_PROBLEM = 3;
/** The end of a problem is dropped if it cannot be delivered for this long. */
export const MAX_UNDELIVERED_MS = 24 * 3_600_000;

/** The details of one problem are cut to this many characters. */
export const MAX_DETAILS_LENGTH = 1_200;
/** Also applies to IDs and subjects. The names in them come from clients, and can be very long. */
export const MAX_HEADLINE_LENGTH = 300;
/** A message for people describes this many problems, and counts the others. */
export const MAX_DESCRIBED_PROBLEMS = 10;
/** The same for a shortened message, which should fit into Discord's 2,000 characters. */
export const MAX_PROBLEMS_IN_SHORT_FORM = 5;
/** ntfy turns a message of more than 4,096 bytes into an attachment. */
export const MAX_NTFY_MESSAGE_BYTES = 4_000;
/** How much of a receiver's response is read, and how much of that is shown. */
export const MAX_RESPONSE_BYTES = 16_384;
export const MAX_SHOWN_RESPONSE_LENGTH = 300;
/** Maximum number of problems in a message that get log lines. Each costs a gossip event. */
export const MAX_PROBLEMS_WITH_LOGS = 5;
/** Maximum length of a log line in a message. */
export const MAX_LOG_LINE_LENGTH = 200;
