import {
  containsAddress,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
} from "../../../../lib/util/subnet.ts";
import type { NetworkRow } from "../../../../model/index.ts";
import { listRows } from "../../../../orchestrator/index.ts";
import type { SwarmStateView } from "../../../../server/state/index.ts";

interface SubnetStatus {
  readonly IPsInUse: number;
  readonly DynamicIPsAvailable: number;
}

/** Serializes a network's `Status`, which counts the used and free addresses of each subnet. */
export function serializeNetworkStatus(view: SwarmStateView, network: NetworkRow): object {
  const assigned = listAssignedAddresses(view, network);
  const subnets: Record<string, SubnetStatus> = {};
  for (const { Subnet: cidr = "", IPRange = "", Gateway = "" } of network.ipam.Config) {
    const subnet = parseSubnet(cidr);
    if (subnet === undefined) continue;
    const range = parseSubnet(IPRange) ?? subnet;
    subnets[cidr] = countAddresses(subnet, range, [Gateway, ...assigned]);
  }
  return { IPAM: { Subnets: subnets } };
}

function listAssignedAddresses(
  view: SwarmStateView,
  { id, containers = [] }: NetworkRow,
): string[] {
  const attachments = listRows(view.tasks).flatMap(({ networks }) => networks);
  const virtualIps = listRows(view.services).flatMap(({ endpoint }) => endpoint?.virtualIps ?? []);
  return [
    ...attachments.flatMap(({ networkId, addresses }) => (networkId === id ? addresses : [])),
    ...virtualIps.flatMap(({ networkId, address }) => (networkId === id ? [address] : [])),
    ...containers.map(({ address }) => address),
  ];
}

/** As in Docker, the network address and the IPv4 broadcast address count as used. */
function countAddresses(subnet: Subnet, range: Subnet, assigned: readonly string[]): SubnetStatus {
  const offsets = subnet.version === 4 ? [0n, getSubnetSize(subnet) - 1n] : [0n];
  const reserved = offsets.map((offset) => formatSubnetAddress(subnet, offset));
  const used = [...new Set([...reserved, ...assigned.map((text) => text.replace(/\/\d+$/, ""))])];
  const countIn = (within: Subnet): number =>
    used.filter((address) => containsAddress(within, address)).length;
  const available = Number(getSubnetSize(range)) - countIn(range);
  return {
    IPsInUse: countIn(subnet),
    DynamicIPsAvailable: Math.min(available, Number.MAX_SAFE_INTEGER),
  };
}
