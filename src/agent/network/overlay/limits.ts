/** Maximum number of queued device changes. It exceeds the number of containers on a node. */
export const MAX_QUEUED_DEVICE_CHANGES = 10_000;
/** VXLAN encapsulation overhead in bytes, over IPv4 and IPv6 (RFC 7348). */
export const VXLAN_OVERHEAD_BYTES = { 4: 50, 6: 70 };
/** The standard Ethernet MTU. */
export const DEFAULT_MTU = 1500;
/** Maximum size of a plugin request. Real requests from the engine are only a few lines long. */
export const MAX_REQUEST_BYTES = 1024 * 1024;
/** Initial retry delay after a failed request to the servers. It doubles up to `RETRY_MAX_MS`. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/** WireGuard encapsulation overhead in bytes, over IPv4 and IPv6. */
export const TUNNEL_OVERHEAD_BYTES = { 4: 60, 6: 80 };
/**
 * Keepalive interval that keeps the tunnel open through stateful firewalls. This is the value that
 * WireGuard recommends.
 */
export const TUNNEL_KEEPALIVE_SECONDS = 25;
/** Startup timeout for a userspace WireGuard process, and the interval for polling it. */
export const TUNNEL_START_TIMEOUT_MS = 10_000;
export const TUNNEL_POLL_INTERVAL_MS = 50;
/**
 * Time allowed for Docker Engine to move a new veth device into its container. After that, the
 * device is deleted as unused.
 */
export const VETH_ATTACH_GRACE_MS = 120_000;
/**
 * How long a stopped task's IP address stays reserved for its container, so that `docker restart`
 * can reuse it.
 */
export const IP_RELEASE_GRACE_PERIOD_MS = 60_000;
/** How long the engine's requests to the plugin have to finish when the agent stops. */
export const PLUGIN_SHUTDOWN_GRACE_MS = 1_000;
/** Minimum time for which a released address stays reachable, so that its task can drain. */
export const ADDRESS_LINGER_MS = 10_000;
