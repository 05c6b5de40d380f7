import { createHash } from "node:crypto";
import { stripPrefixLength } from "../../lib/util/net/subnet.ts";
import type {
  NetworkDetails,
  NetworkRow,
  NodeRow,
  ServiceOnNetwork,
  TaskRow,
  WorkloadQuery,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { formatTaskName, requireNetwork } from "../control/references.ts";
import { isTaskTerminal } from "../plan/index.ts";
import type { QueryContext } from "./context.ts";
import { countSubnetAddresses } from "./network-status.ts";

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
