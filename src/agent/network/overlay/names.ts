/** Name of the engine's driver, and so of its plugin's socket. */
export const DRIVER = "kvorum";
/** Bridges and VXLAN devices are in a network namespace of their own: there the firewall of the host does not see what goes through them. */
export const NAMESPACE = "kvorum";

/** Where the encrypted way between nodes begins. */
export const TUNNEL_NAMESPACE = "kvorum-tunnel";
export const TUNNEL = "kvwg";

const BRIDGE = "kvb";
const VXLAN = "kvx";
/** The end of a container's cable that stays with us; the other end goes into the container. */
const PORT = "kvp";
const INSIDE = "kvc";
/** Names of devices have 15 characters at most. */
const ID_CHARACTERS = 12;

export const bridgeOf = (vxlanId: number): string => `${BRIDGE}${vxlanId}`;
export const vxlanOf = (vxlanId: number): string => `${VXLAN}${vxlanId}`;
export const portOf = (endpointId: string): string => PORT + endpointId.slice(0, ID_CHARACTERS);
export const insideOf = (endpointId: string): string => INSIDE + endpointId.slice(0, ID_CHARACTERS);
/** Returns the name of the container's end of the veth pair that `port` belongs to. */
export const peerOf = (port: string): string => INSIDE + port.slice(PORT.length);
export const isPort = (device: string): boolean => device.startsWith(PORT);

/** The network that a bridge or VXLAN device is for; `undefined`: it is neither. */
export function vxlanIdOf(device: string): number | undefined {
  const [, id] = /^kv[bx](\d+)$/.exec(device) ?? [];
  return id === undefined ? undefined : Number(id);
}

/**
 * The hardware address of a container, made from its first IP address: so all nodes know it without being told. The first bits say that it is of local meaning
 * (IEEE 802, U/L bit).
 */
export function macOf(address: string): string {
  const bytes = address.includes(":") ? tailOfIpv6(address) : address.split(".").map(Number);
  return ["02", "42", ...bytes.map((byte) => byte.toString(16).padStart(2, "0"))].join(":");
}

/** Returns a locally administered address for a network's bridge. It differs from every `macOf`. */
export function bridgeMacOf(vxlanId: number): string {
  const bytes = [vxlanId >> 16, (vxlanId >> 8) & 0xff, vxlanId & 0xff];
  return ["02", "4b", "56", ...bytes.map((byte) => byte.toString(16).padStart(2, "0"))].join(":");
}

/** Its last 32 bits: those that differ within a subnet. */
function tailOfIpv6(address: string): readonly number[] {
  const [before = "", after] = address.split("::");
  const groups = (text: string): readonly number[] => (text === "" ? [] : text.split(":").map((group) => Number.parseInt(group, 16)));
  const [low = 0, high = 0] = [...(after === undefined ? groups(before) : groups(after))].reverse();
  return [high >> 8, high & 0xff, low >> 8, low & 0xff];
}
