import type { NodeNetworks } from "../../../../model/workload/index.ts";
import { deriveMacAddress, getVxlanName } from "./names.ts";

/** The location of an overlay address: its node and its MAC address. */
export interface ForwardingEntry {
  readonly mac: string;
  /** Address of the node. */
  readonly node: string;
}

/** The remote addresses reachable through a VXLAN device, keyed by IP address. */
export type ForwardingTable = ReadonlyMap<string, ForwardingEntry>;

/** Builds the forwarding table of remote containers for each network, keyed by network ID. */
export function buildForwardingTables(
  { networks, nodes }: NodeNetworks,
  ownNodeId: string,
): ReadonlyMap<string, ForwardingTable> {
  return new Map(
    networks.map(({ network, members }) => {
      const table = new Map<string, ForwardingEntry>();
      for (const [nodeId, tasks] of Object.entries(members)) {
        const node = nodes[nodeId]?.address ?? "";
        if (nodeId === ownNodeId || node === "") continue;
        for (const task of tasks) {
          const addresses = task.split(" ");
          const entry = { mac: deriveContainerMac(addresses), node };
          for (const address of addresses) table.set(address, entry);
        }
      }
      return [network.id, table];
    }),
  );
}

/** Returns the MAC address of the container that has these IP addresses. */
export function deriveContainerMac(addresses: readonly string[]): string {
  return deriveMacAddress(
    addresses.find((address) => !address.includes(":")) ?? addresses[0] ?? "",
  );
}

/** Lines for `ip -batch` and `bridge -batch`. */
export interface IprouteBatchCommands {
  readonly ip: readonly string[];
  readonly bridge: readonly string[];
}

/**
 * Computes the commands that update a VXLAN device's forwarding database and neighbor table. The
 * device uses the neighbor table for proxy ARP.
 */
export function planForwardingChanges(
  vxlanId: number,
  before: ForwardingTable,
  after: ForwardingTable,
): IprouteBatchCommands {
  const device = getVxlanName(vxlanId);
  const ip: string[] = [];
  const bridge: string[] = [];
  const forwarded = new Map([...before.values()].map(({ mac, node }) => [mac, node]));
  const retained = new Set<string>();
  for (const [address, { mac, node }] of after) {
    if (before.get(address)?.mac !== mac)
      ip.push(`neigh replace ${address} lladdr ${mac} dev ${device} nud permanent`);
    if (forwarded.get(mac) !== node && !retained.has(mac))
      bridge.push(`fdb replace ${mac} dev ${device} dst ${node} self permanent`);
    retained.add(mac);
  }
  for (const address of before.keys())
    if (!after.has(address)) ip.push(`neigh del ${address} dev ${device}`);
  for (const mac of forwarded.keys())
    if (!retained.has(mac)) bridge.push(`fdb del ${mac} dev ${device} self`);
  return { ip, bridge };
}
