import type { NodeNetworks } from "../../../model/index.ts";
import { macOf, vxlanOf } from "./names.ts";

/** Where an address of a network is found: on which node, and at which hardware address there. */
export interface Place {
  readonly mac: string;
  /** Address of the node. */
  readonly node: string;
}

/** All that can be reached through a VXLAN device, by address. */
export type Reach = ReadonlyMap<string, Place>;

/** What the containers of this node have to find on others, by the id of the network. */
export function reachOf({ networks, nodes }: NodeNetworks, ownNodeId: string): ReadonlyMap<string, Reach> {
  return new Map(
    networks.map(({ network, members }) => {
      const reach = new Map<string, Place>();
      for (const [nodeId, tasks] of Object.entries(members)) {
        const node = nodes[nodeId]?.address ?? "";
        if (nodeId === ownNodeId || node === "") continue;
        for (const task of tasks) {
          const addresses = task.split(" ");
          const place = { mac: macOfAll(addresses), node };
          for (const address of addresses) reach.set(address, place);
        }
      }
      return [network.id, reach];
    }),
  );
}

/** The hardware address of whoever has these addresses. */
export function macOfAll(addresses: readonly string[]): string {
  return macOf(addresses.find((address) => !address.includes(":")) ?? addresses[0] ?? "");
}

/** Lines for `ip -batch` and `bridge -batch`. */
export interface Batches {
  readonly ip: readonly string[];
  readonly bridge: readonly string[];
}

/** What turns one state of a VXLAN device into another: entries of its forwarding table, and the neighbours for which it answers ARP itself. */
export function changes(vxlanId: number, before: Reach, after: Reach): Batches {
  const device = vxlanOf(vxlanId);
  const ip: string[] = [];
  const bridge: string[] = [];
  const forwarded = new Map([...before.values()].map(({ mac, node }) => [mac, node]));
  const kept = new Set<string>();
  for (const [address, { mac, node }] of after) {
    if (before.get(address)?.mac !== mac) ip.push(`neigh replace ${address} lladdr ${mac} dev ${device} nud permanent`);
    if (forwarded.get(mac) !== node && !kept.has(mac)) bridge.push(`fdb replace ${mac} dev ${device} dst ${node} self permanent`);
    kept.add(mac);
  }
  for (const address of before.keys()) if (!after.has(address)) ip.push(`neigh del ${address} dev ${device}`);
  for (const mac of forwarded.keys()) if (!kept.has(mac)) bridge.push(`fdb del ${mac} dev ${device} self`);
  return { ip, bridge };
}
