import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { NetworkAttachmentConfig, PortConfig, ServiceEndpoint, ServiceRow, TaskNetwork, TaskRow, TaskSpec } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import { portKey } from "./ports.ts";

const NOTHING: ServiceEndpoint = { spec: {}, ports: [], virtualIps: [] };

/** Gives a service the published ports and virtual addresses that it asks for and does not have yet. */
export function planEndpoint(draft: Draft): void {
  const { service } = draft;
  const { EndpointSpec = {} } = service.spec;
  const ports = EndpointSpec.Ports ?? [];
  const networks = EndpointSpec.Mode === "dnsrr" ? [] : networksOf(draft);
  if (ports.length === 0 && networks.length === 0) {
    if (!deepEqual(service.endpoint, NOTHING)) draft.changeService({ endpoint: NOTHING });
    return;
  }
  const virtualIps = networks.flatMap((networkId) => {
    const own = service.endpoint.virtualIps.find((other) => other.networkId === networkId);
    if (own !== undefined) return [own];
    return virtualAddress(draft, networkId);
  });
  const endpoint = { spec: EndpointSpec, ports: publish(draft, ports), virtualIps };
  if (!deepEqual(endpoint, service.endpoint)) draft.changeService({ endpoint });
}

/** One of IPv4 where the network has such: IPv6 is for the tasks alone, as in Swarm. */
function virtualAddress({ planState }: Draft, networkId: string): ServiceEndpoint["virtualIps"] {
  const given = planState.networks.give(networkId);
  if ("fault" in given) return [];
  const address = given.addresses.find((one) => !one.includes(":")) ?? given.addresses[0];
  planState.networks.mark(
    networkId,
    given.addresses.filter((one) => one !== address),
    false,
  );
  return address === undefined ? [] : [{ networkId, address }];
}

/** Those on which a service has an address of its own. Its tasks need none on that of published ports. */
function networksOf({ service, planState }: Draft): readonly string[] {
  const { ingress } = planState.networks;
  const published = (service.spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode !== "host");
  return [...(published && ingress !== undefined ? [ingress] : []), ...attachmentsOf(service.spec.TaskTemplate, service).map(({ Target = "" }) => Target)];
}

/** What was chosen before stays. */
function publish({ service, planState }: Draft, ports: readonly PortConfig[]): readonly PortConfig[] {
  const taken = new Set(ports.map(portKey));
  return ports.map((port) => {
    if ((port.PublishedPort ?? 0) !== 0 || port.PublishMode === "host") return port;
    const own = service.endpoint.ports.find(
      (other) => other.PublishMode !== "host" && other.TargetPort === port.TargetPort && other.Protocol === port.Protocol,
    );
    const mine = own !== undefined && !taken.has(portKey(own)) ? own.PublishedPort : planState.ports.free(port, taken);
    const published = mine === undefined ? port : { ...port, PublishedPort: mine };
    taken.add(portKey(published));
    return published;
  });
}

/** The networks that tasks ask for; old clients name them beside the template. */
function attachmentsOf({ Networks }: TaskSpec, { spec }: ServiceRow): readonly NetworkAttachmentConfig[] {
  return Networks ?? spec.Networks ?? [];
}

/** Gives a task an address on each network it asks for. The fault says which one has none. */
export function attach(draft: Draft, task: TaskRow): TaskRow | { readonly fault: string; readonly full: boolean } {
  const wanted = attachmentsOf(task.spec, draft.service);
  if (wanted.length === task.networks.length) return task;
  const networks: TaskNetwork[] = [];
  for (const { Target = "", Aliases = [], DriverOpts } of wanted) {
    const given = draft.planState.networks.give(Target);
    if ("fault" in given) {
      for (const { networkId, addresses } of networks) draft.planState.networks.mark(networkId, addresses, false);
      return given;
    }
    networks.push({ networkId: Target, aliases: Aliases, addresses: given.addresses, ...(DriverOpts === undefined ? {} : { driverOptions: DriverOpts }) });
  }
  return { ...task, networks };
}
