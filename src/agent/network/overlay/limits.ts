/** Changes of devices that may wait for their turn: more than a node has containers. */
export const MAX_WAITING_CHANGES = 10_000;
/** What VXLAN adds to a packet, bytes, over IPv4 and IPv6. RFC 7348. */
export const VXLAN_BYTES = { 4: 50, 6: 70 };
/** Of most networks. */
export const USUAL_MTU = 1500;
/** A request of the engine is a few lines long. */
export const MAX_REQUEST_BYTES = 1024 * 1024;
/** Pause after servers could not be asked, milliseconds, doubling up to the second figure. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/** What WireGuard adds to a packet, bytes, over IPv4 and IPv6. */
export const TUNNEL_BYTES = { 4: 60, 6: 80 };
/** Nodes greet each other so often, seconds, so that firewalls between them keep the way open. WireGuard's own advice. */
export const TUNNEL_KEEPALIVE_S = 25;
/** How long a WireGuard process may take to begin, milliseconds, and how often it is looked for. */
export const TUNNEL_START_MS = 10_000;
export const TUNNEL_LOOK_MS = 50;
/** Time for the engine to move a new veth end into its container. Later it counts as a leftover. */
export const JOIN_GRACE_MS = 120_000;
/** How long a stopped task's container may take its address back, as in `docker restart`. */
export const RESTART_GRACE_MS = 60_000;
