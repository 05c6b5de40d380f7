import { MAX_PORT } from "../../../../model/index.ts";
import type { PortConfig, ServiceRow, ServiceSpec } from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { listHostPortClaims, listHostPortConflicts } from "../../plan/index.ts";
import { findPortClaim } from "../../routing/port-holders.ts";
import { createInvalidSpecError } from "../errors.ts";

const portKey = ({ PublishedPort, Protocol }: PortConfig): string => `${PublishedPort}/${Protocol}`;

/**
 * Rejects ports that are out of range or that another service publishes on the same address. An
 * ingress port is reserved on all nodes; conflicts between two host-mode ports are left to the
 * scheduler. `serviceId` is the service being updated, which cannot conflict with itself.
 */
export function checkPorts(view: WorkloadStateView, spec: ServiceSpec, serviceId: string): void {
  for (const { TargetPort = 0, PublishedPort = 0 } of spec.EndpointSpec?.Ports ?? []) {
    const highest = Math.max(TargetPort, PublishedPort);
    if (highest > MAX_PORT)
      throw createInvalidSpecError(
        `EndpointSpec: port ${highest} is out of range: the maximum is ${MAX_PORT}`,
      );
  }
  const requested = new Map<string, PortConfig>();
  for (const port of spec.EndpointSpec?.Ports ?? [])
    if ((port.PublishedPort ?? 0) !== 0)
      for (const key of listHostPortClaims(port)) requested.set(key, port);
  if (requested.size === 0) return;
  const own = view.services.get(serviceId)?.endpoint.ports.map(portKey) ?? [];
  for (const key of spec.Owner?.FrontEnd === "kubernetes" ? [] : requested.keys())
    if (!own.includes(key) && findPortClaim(view, key) !== undefined)
      throw createInvalidSpecError(`port '${key}' is already in use by a Kubernetes load balancer`);
  const holders = [...new Set(requested.values())].flatMap(({ PublishedPort = 0 }) =>
    view.servicesOfPort(PublishedPort),
  );
  for (const service of new Set(holders)) {
    const { id } = service;
    if (id === serviceId) continue;
    for (const port of listHeldPorts(service)) {
      const [mine] = listHostPortConflicts(port).flatMap((key) => requested.get(key) ?? []);
      if (mine === undefined || (port.PublishMode === "host" && mine.PublishMode === "host"))
        continue;
      const how = port.PublishMode === "host" ? "a host-published" : "an ingress";
      throw createInvalidSpecError(
        `port '${port.PublishedPort}' is already in use by service '${service.spec.Name}' (${id}) as ${how} port`,
      );
    }
  }
}

/**
 * Lists the ports that a service holds: the ports in its spec and any dynamically allocated ports.
 */
function listHeldPorts({ spec, endpoint }: ServiceRow): readonly PortConfig[] {
  const requested = new Set((endpoint.spec.Ports ?? []).map(portKey));
  const dynamic = endpoint.ports.filter((port) => !requested.has(portKey(port)));
  return [...(spec.EndpointSpec?.Ports ?? []), ...dynamic];
}
