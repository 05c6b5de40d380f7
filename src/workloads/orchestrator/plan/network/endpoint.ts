import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type { Explanation } from "../../../../model/index.ts";
import {
  addRoutePorts,
  getTaskView,
  type PortConfig,
  type ServiceEndpoint,
  type TaskNetwork,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { getPublishedPortKey } from "./published-ports.ts";

const EMPTY_ENDPOINT: ServiceEndpoint = { spec: {}, ports: [], virtualIps: [] };

/** Allocates the published ports and virtual IPs that a service is missing. */
export function planEndpoint(draft: ServiceDraft): void {
  const { service } = draft;
  const { endpoint: wanted } = draft.view;
  const ports = wanted.Ports ?? [];
  const networks = wanted.Mode === "dnsrr" ? [] : listVipNetworks(draft);
  if (ports.length === 0 && networks.length === 0) {
    if (!deepEqual(service.endpoint, EMPTY_ENDPOINT))
      draft.changeService({ endpoint: EMPTY_ENDPOINT });
    return;
  }
  const virtualIps = networks.flatMap((networkId) => {
    const existing = service.endpoint.virtualIps.find((other) => other.networkId === networkId);
    if (existing !== undefined) return [existing];
    return allocateVirtualIp(draft, networkId);
  });
  const endpoint = { spec: wanted, ports: assignPorts(draft, ports), virtualIps };
  if (!deepEqual(endpoint, service.endpoint)) draft.changeService({ endpoint });
}

/** Allocates a virtual IP, preferring IPv4. As in Swarm, IPv6 addresses are only for tasks. */
function allocateVirtualIp(
  { planState, service }: ServiceDraft,
  networkId: string,
): ServiceEndpoint["virtualIps"] {
  // Clients such as nginx resolve a name only once, so a recreated service gets its address back.
  const previous = planState.networks.reclaimVirtualIp(networkId, service.spec);
  if (previous !== undefined) return [{ networkId, address: previous }];
  const allocation = planState.networks.allocate(networkId);
  if ("error" in allocation) return [];
  const address = allocation.addresses.find((one) => !one.includes(":")) ?? allocation.addresses[0];
  const otherAddresses = allocation.addresses.filter((one) => one !== address);
  planState.networks.mark(networkId, otherAddresses, false);
  return address === undefined ? [] : [{ networkId, address }];
}

/**
 * Returns the networks on which the service needs a virtual IP. This can include the ingress
 * network, although the service's tasks need no addresses on that network.
 */
function listVipNetworks({ view, planState }: ServiceDraft): readonly string[] {
  const { ingress } = planState.networks;
  const published = (view.endpoint.Ports ?? []).some(({ PublishMode }) => PublishMode !== "host");
  return [
    ...(published && ingress !== undefined ? [ingress] : []),
    ...(view.task.networks ?? view.networks).map(({ Target = "" }) => Target),
  ];
}

/** Assigns published port numbers, keeping earlier assignments. */
function assignPorts(
  { service, planState }: ServiceDraft,
  ports: readonly PortConfig[],
): readonly PortConfig[] {
  const taken = new Set(ports.map(getPublishedPortKey));
  return ports.map((port) => {
    if ((port.PublishedPort ?? 0) !== 0 || port.PublishMode === "host") return port;
    const existing = service.endpoint.ports.find(
      (other) =>
        other.PublishMode !== "host" &&
        other.TargetPort === port.TargetPort &&
        other.Protocol === port.Protocol,
    );
    const portNumber =
      existing !== undefined && !taken.has(getPublishedPortKey(existing))
        ? existing.PublishedPort
        : planState.ports.findFree(port, taken);
    const published = portNumber === undefined ? port : { ...port, PublishedPort: portNumber };
    taken.add(getPublishedPortKey(published));
    return published;
  });
}

/** Allocates an address for a task on each of its networks, or reports which network failed. */
export function allocateTaskAddresses(
  draft: ServiceDraft,
  task: TaskRow,
): TaskRow | { readonly error: Explanation; readonly full: boolean } {
  const attachments = getTaskView(task.spec).networks ?? draft.view.networks;
  if (attachments.length === task.networks.length) return task;
  const networks: TaskNetwork[] = [];
  for (const { Target = "", Aliases = [], DriverOpts } of attachments) {
    const allocation = draft.planState.networks.allocate(Target);
    if ("error" in allocation) {
      for (const { networkId, addresses } of networks)
        draft.planState.networks.mark(networkId, addresses, false);
      return allocation;
    }
    networks.push({
      networkId: Target,
      aliases: Aliases,
      addresses: allocation.addresses,
      ...(DriverOpts === undefined ? {} : { driverOptions: DriverOpts }),
    });
  }
  // Without an overlay address, a route reaches the task through a port on its node.
  const drivers = networks.map(
    ({ networkId }) => draft.planState.networks.get(networkId)?.spec.Driver,
  );
  const isBridged = drivers.includes("bridge") && !drivers.includes("overlay");
  const ports = isBridged ? addRoutePorts(task.ports, task.serviceLabels) : task.ports;
  return { ...task, networks, ports };
}
