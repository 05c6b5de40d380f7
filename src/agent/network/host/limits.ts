/** Interval between periodic passes. Drift, such as a firewall reload, lasts at most this long. */
export const RECONCILE_INTERVAL_MS = 5_000;
/** Timeout of one tool run. Ten thousand entries take under a second, plus waiting for locks. */
export const TOOL_TIMEOUT_MS = 30_000;
/** Maximum output of one tool run. A full connection tracking table prints about 50 MB. */
export const MAX_TOOL_OUTPUT_BYTES = 64 * 1024 * 1024;
