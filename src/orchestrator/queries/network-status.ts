import {
  containsAddress,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
} from "../../lib/util/net/subnet.ts";
import type { NetworkRow, SubnetStatus } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";

/** Counts the used and free addresses of each subnet. Yields after each address. */
export function* countSubnetAddresses(
  view: WorkloadStateView,
  network: NetworkRow,
): Generator<void, Readonly<Record<string, SubnetStatus>>> {
  const assigned = yield* listAssignedAddresses(view, network);
  const subnets: Record<string, SubnetStatus> = {};
  for (const { Subnet: cidr = "", IPRange = "", Gateway = "" } of network.ipam.Config) {
    const subnet = parseSubnet(cidr);
    if (subnet === undefined) continue;
    const range = parseSubnet(IPRange) ?? subnet;
    subnets[cidr] = yield* countAddresses(subnet, range, [Gateway, ...assigned]);
  }
  return subnets;
}

function* listAssignedAddresses(
  view: WorkloadStateView,
  { id, containers = [] }: NetworkRow,
): Generator<void, readonly string[]> {
  const assigned = containers.map(({ address }) => address);
  for (const { networks } of view.tasksOfNetwork(id)) {
    for (const { networkId, addresses } of networks)
      if (networkId === id) assigned.push(...addresses);
    yield;
  }
  for (const [, { endpoint }] of view.services.entries()) {
    for (const { networkId, address } of endpoint?.virtualIps ?? [])
      if (networkId === id) assigned.push(address);
    yield;
  }
  return assigned;
}

/** As in Docker, the network address and the IPv4 broadcast address count as used. */
function* countAddresses(
  subnet: Subnet,
  range: Subnet,
  assigned: readonly string[],
): Generator<void, SubnetStatus> {
  const offsets = subnet.version === 4 ? [0n, getSubnetSize(subnet) - 1n] : [0n];
  const reserved = offsets.map((offset) => formatSubnetAddress(subnet, offset));
  const used = [...new Set([...reserved, ...assigned.map((text) => text.replace(/\/\d+$/, ""))])];
  let inUse = 0;
  let available = Number(getSubnetSize(range));
  for (const address of used) {
    if (containsAddress(subnet, address)) inUse += 1;
    if (containsAddress(range, address)) available -= 1;
    yield;
  }
  return {
    IPsInUse: inUse,
    DynamicIPsAvailable: Math.min(available, Number.MAX_SAFE_INTEGER),
  };
}
