import { createHash } from "node:crypto";
import {
  containsAddress,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
  stripPrefixLength,
} from "../../../lib/util/net/subnet.ts";
import type {
  NetworkDetails,
  NetworkRow,
  NodeRow,
  ServiceOnNetwork,
  SubnetStatus,
  TaskRow,
  WorkloadQuery,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { formatTaskName, requireNetwork } from "../control/references.ts";
import { isTaskTerminal } from "../plan/index.ts";
import type { QueryContext } from "./context.ts";

export function* describeNetwork(
  { view }: QueryContext,
  { target, withSubnets, withServices }: WorkloadQuery<"Network.Describe">,
): Generator<void, NetworkDetails> {
  const row = requireNetwork(view, target);
  const { containers: _, ...network } = row;
  const tasks = view
    .tasksOfNetwork(network.id)
    .filter(
      (task) =>
        task.nodeId !== "" && !isTaskTerminal(task) && getTaskAddress(network, task) !== undefined,
    );
  const nodes = [...new Set(tasks.map(({ nodeId }) => nodeId))].flatMap(
    (id) => view.nodes.get(id) ?? [],
  );
  const details = {
    network,
    peers: nodes.map((node) => ({ Name: peerName(node), IP: node.status.address })),
    ...(withSubnets && { subnets: yield* countSubnetAddresses(view, row) }),
  };
  if (!withServices) return details;
  const services: Record<string, ServiceOnNetwork> = {};
  for (const task of tasks) {
    services[task.serviceName] = addTask(view, network, task, services[task.serviceName]);
    yield;
  }
  return { ...details, services };
}

function addTask(
  view: WorkloadStateView,
  network: NetworkRow,
  task: TaskRow,
  service: ServiceOnNetwork | undefined,
): ServiceOnNetwork {
  const { virtualIps = [] } = view.services.get(task.serviceId)?.endpoint ?? {};
  const vip = virtualIps.find(({ networkId }) => networkId === network.id)?.address;
  const shown = {
    Name: formatTaskName(task),
    // Only the node's own engine knows the endpoint ID.
    EndpointID: "",
    EndpointIP: getTaskAddress(network, task) ?? "",
    Info: { "Host IP": view.nodes.get(task.nodeId)?.status.address ?? "" },
  };
  const Tasks = service?.Tasks ?? [];
  Tasks.push(shown);
  const VIP = vip === undefined ? "<nil>" : stripPrefixLength(vip);
  return { VIP, Ports: [], LocalLBIndex: 0, Tasks };
}

function getTaskAddress({ id }: NetworkRow, { networks }: TaskRow): string | undefined {
  const address = networks.find(({ networkId }) => networkId === id)?.addresses[0];
  return address && stripPrefixLength(address);
}

/** Returns a stable 12-digit hexadecimal name for a node. */
function peerName({ id }: NodeRow): string {
  return createHash("sha256").update(id).digest("hex").slice(0, 12);
}

/** Counts the used and free addresses of each subnet. Yields after each address. */
function* countSubnetAddresses(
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
