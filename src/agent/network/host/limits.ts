/**
 * Interval between periodic reconciliations. External changes, such as a firewall reload, are
 * repaired within this time.
 */
export const RECONCILE_INTERVAL_MS = 5_000;
/**
 * Timeout for a network command such as `ip` or `iptables`. Applying 10,000 entries takes under a
 * second, but the command may also wait for a lock.
 */
export const NETWORK_COMMAND_TIMEOUT_MS = 30_000;
/** Maximum output size of a network command. Listing a full conntrack table prints about 50 MB. */
export const NETWORK_COMMAND_MAX_OUTPUT_BYTES = 64 * 1024 * 1024;
