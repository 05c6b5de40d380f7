/** Interval at which the agent sends changed names, and the proxy checks whether it should exit. */
export const POLL_INTERVAL_MS = 200;
/** Delay before a failed proxy is replaced. The agent answers directly in the meantime. */
export const RESTART_DELAY_MS = 2_000;
/** How long the proxy waits for the agent if it knows the name itself. */
export const KNOWN_NAME_TIMEOUT_MS = 250;
/** How long the proxy waits for the agent otherwise. Docker Engine gives up after 4 s. */
export const OTHER_NAME_TIMEOUT_MS = 3_500;
/** Maximum number of queries that wait for the agent. The proxy answers further ones itself. */
export const MAX_RELAYED_QUERIES = 1_024;
