import type { EngineNetwork } from "./engine-network.ts";
import type { NetworkLink } from "./kernel.ts";
import { getBridgeName, getVxlanName } from "./names.ts";

/** The desired devices of one network. */
export interface DesiredNetworkDevices {
  readonly network: EngineNetwork;
  /** Hardware address of the bridge, which containers cache for the gateway and for services. */
  readonly mac: string;
  /** Bridge-side ends of the containers' veth pairs. */
  readonly ports: ReadonlySet<string>;
  /** Virtual addresses of services, without prefix lengths. */
  readonly services: ReadonlySet<string>;
}

/**
 * Returns the `ip -batch` commands that update one network's devices from their current state
 * (`links`) to the desired state. The caller must create the VXLAN device first, because it is
 * created in a different namespace.
 */
export function planNetworkDeviceChanges(
  { network, mac, ports, services }: DesiredNetworkDevices,
  links: ReadonlyMap<string, NetworkLink>,
): readonly string[] {
  const { vxlanId, mtu, gateways } = network;
  const name = getBridgeName(vxlanId);
  const bridge = links.get(name);
  const lines: string[] = [];
  // Set the MAC address explicitly. Otherwise the bridge adopts the lowest MAC address among its
  // ports whenever a port is added or removed.
  if (bridge === undefined) lines.push(`link add ${name} address ${mac} mtu ${mtu} type bridge`);
  else if (bridge.mac !== mac) lines.push(`link set ${name} address ${mac}`);

  for (const member of [getVxlanName(vxlanId), ...ports]) {
    const link = links.get(member);
    if (link?.master !== name || link.mtu !== mtu || !link.up)
      lines.push(`link set ${member} mtu ${mtu} master ${name} up`);
    if (ports.has(member) && (link?.alias !== name || !link.hairpin))
      lines.push(...buildBridgePortCommands(member, name));
  }
  if (bridge?.mtu !== mtu || !bridge.up) lines.push(`link set ${name} mtu ${mtu} up`);

  const present = new Set(bridge?.addresses);
  const wanted = new Set([...gateways, ...[...services].map((address) => `${address}/32`)]);
  for (const address of present)
    if (!wanted.has(address)) lines.push(`addr del ${address} dev ${name}`);
  for (const address of wanted)
    if (!present.has(address))
      lines.push(`addr replace ${address} dev ${name}${address.includes(":") ? " nodad" : ""}`);
  return lines;
}

/**
 * Returns the commands that configure a bridge port. The device alias stores the bridge's name, so
 * that the port's network is still known if the bridge is deleted. Hairpin mode lets a container
 * reach itself through its service's address.
 */
export function buildBridgePortCommands(port: string, bridge: string): readonly string[] {
  return [`link set ${port} alias ${bridge}`, `link set ${port} up type bridge_slave hairpin on`];
}

/** Returns the service virtual IPs assigned to a bridge, without prefix lengths. */
export function getBridgeVirtualIps(bridge: NetworkLink | undefined): readonly string[] {
  const addresses = (bridge?.addresses ?? []).filter(
    (address) => address.endsWith("/32") && !address.includes(":"),
  );
  return addresses.map((address) => address.slice(0, -"/32".length));
}
