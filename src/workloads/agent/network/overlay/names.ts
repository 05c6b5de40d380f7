import { parseIpBytes } from "../../../../lib/util/net/ip.ts";

/** Name of the Docker network driver and of its plugin socket. */
export const OVERLAY_DRIVER = "kvorum";
/**
 * Network namespace for the bridges and VXLAN devices. It keeps their traffic away from the host's
 * firewall.
 */
export const OVERLAY_NAMESPACE = "kvorum";

/** Network namespace of the encrypted tunnel between nodes. */
export const TUNNEL_NAMESPACE = "kvorum-tunnel";
export const TUNNEL_DEVICE = "kvwg";

/** Name prefix of the host's end of the node's link to a network. The VXLAN ID follows. */
export const HOST_LINK_PREFIX = "kvh";
/** Prefix of the endpoint IDs of those links. Docker Engine's endpoint IDs are hexadecimal. */
export const HOST_ENDPOINT_PREFIX = "host";
/** The source of connections that leave the pod network for a backend of a cluster IP. */
export const EXIT_ADDRESS = "169.254.75.86";

const BRIDGE_PREFIX = "kvb";
const VXLAN_PREFIX = "kvx";
/**
 * Name prefixes of a veth pair: the bridge-side end and the end that is moved into the container.
 */
const PORT_PREFIX = "kvp";
const CONTAINER_VETH_PREFIX = "kvc";
/** Device names are limited to 15 characters. */
const ID_CHARACTERS = 12;

export const getBridgeName = (vxlanId: number): string => `${BRIDGE_PREFIX}${vxlanId}`;
export const getVxlanName = (vxlanId: number): string => `${VXLAN_PREFIX}${vxlanId}`;
export const getBridgePortName = (endpointId: string): string =>
  PORT_PREFIX + endpointId.slice(0, ID_CHARACTERS);
export const getContainerVethName = (endpointId: string): string =>
  CONTAINER_VETH_PREFIX + endpointId.slice(0, ID_CHARACTERS);
/** Returns the name of the container's end of the veth pair that `port` belongs to. */
export const getVethPeerName = (port: string): string =>
  CONTAINER_VETH_PREFIX + port.slice(PORT_PREFIX.length);
export const isBridgePort = (device: string): boolean => device.startsWith(PORT_PREFIX);

/**
 * Returns the VXLAN ID in the name of a bridge or VXLAN device, or `undefined` for other devices.
 */
export function parseVxlanId(device: string): number | undefined {
  const [, id] = /^kv[bx](\d+)$/.exec(device) ?? [];
  return id === undefined ? undefined : Number(id);
}

/**
 * Derives a container's MAC address from its first IP address, so that every node can compute it.
 * The address is locally administered (IEEE 802 U/L bit).
 */
export function deriveMacAddress(address: string): string {
  const bytes = address.includes(":") ? getIpv6LowBytes(address) : address.split(".").map(Number);
  return ["02", "42", ...bytes.map((byte) => byte.toString(16).padStart(2, "0"))].join(":");
}

/**
 * Returns a locally administered MAC address for a network's bridge. It never collides with a
 * container's address.
 */
export function deriveBridgeMacAddress(vxlanId: number): string {
  const bytes = [vxlanId >> 16, (vxlanId >> 8) & 0xff, vxlanId & 0xff];
  return ["02", "4b", "56", ...bytes.map((byte) => byte.toString(16).padStart(2, "0"))].join(":");
}

/** Returns the last 32 bits of an IPv6 address, which are the bits that vary within a subnet. */
function getIpv6LowBytes(address: string): readonly number[] {
  return [...(parseIpBytes(address) ?? Buffer.alloc(4)).subarray(-4)];
}
