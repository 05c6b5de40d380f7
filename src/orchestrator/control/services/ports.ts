import type { PortConfig, ServiceSpec } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import { invalid } from "../fault.ts";

const MAX_PORT = 65_535;

const keyOf = ({ PublishedPort, Protocol }: PortConfig): string => `${PublishedPort}/${Protocol}`;

/**
 * Refuses port numbers that are out of range, and ports that another service has published. An ingress port is taken on all nodes; that two services want one port of their nodes is left to the
 * scheduler. `serviceId`: the service that is updated, which is not in its own way.
 */
export function checkPorts(view: SwarmView, spec: ServiceSpec, serviceId: string): void {
  for (const { TargetPort = 0, PublishedPort = 0 } of spec.EndpointSpec?.Ports ?? []) {
    const highest = Math.max(TargetPort, PublishedPort);
    if (highest > MAX_PORT) throw invalid(`EndpointSpec: port ${highest} is out of range: the maximum is ${MAX_PORT}`);
  }
  const wanted = new Map<string, PortConfig>();
  for (const port of spec.EndpointSpec?.Ports ?? []) if ((port.PublishedPort ?? 0) !== 0) wanted.set(keyOf(port), port);
  if (wanted.size === 0) return;
  for (const [id, service] of view.services.entries()) {
    if (id === serviceId) continue;
    for (const port of [...(service.spec.EndpointSpec?.Ports ?? []), ...service.endpoint.ports]) {
      const mine = wanted.get(keyOf(port));
      if (mine === undefined || (port.PublishMode === "host" && mine.PublishMode === "host")) continue;
      const how = port.PublishMode === "host" ? "a host-published" : "an ingress";
      throw invalid(`port '${port.PublishedPort}' is already in use by service '${service.spec.Name}' (${id}) as ${how} port`);
    }
  }
}
