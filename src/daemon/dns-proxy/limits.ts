/** Interval at which the agent sends changed names, and the proxy checks whether it should exit. */
export const POLL_INTERVAL_MS = 200;
/** How long a new agent without a leader leaves the queries to the previous proxy. */
export const TAKEOVER_TIMEOUT_MS = 10_000;
/** Delay before a failed proxy is replaced. The agent answers directly in the meantime. */
export const RESTART_DELAY_MS = 2_000;
/** How long the proxy waits for the agent if it knows the name itself. */
export const KNOWN_NAME_TIMEOUT_MS = 250;
/** How long the proxy waits for the agent otherwise. Docker Engine gives up after 4 s. */
export const OTHER_NAME_TIMEOUT_MS = 3_500;
/** Maximum number of queries that wait for the agent. The proxy answers further ones itself. */
export const MAX_RELAYED_QUERIES = 1_024;
/** Maximum number of services per message, so that encoding one does not stall the agent. */
export const SERVICES_PER_MESSAGE = 50;
/**
 * Timeout for the DNS lookup of an endpoint's external name. It is shorter than the 5 s after which
 * DNS clients retry.
 */
export const EXTERNAL_NAME_LOOKUP_TIMEOUT_MS = 2_000;
