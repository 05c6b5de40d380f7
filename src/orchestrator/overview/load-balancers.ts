import {
  type ClusterProblem,
  type Explanation,
  explain,
  iterateResources,
  type ResourceRow,
  toProblemText,
} from "../../model/index.ts";
import { readServiceAccess, type Service, type ServicePort } from "../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { INGRESS_PORTS } from "../kubernetes/limits.ts";
import { describeObject } from "./kubernetes.ts";

/** Finds the Services whose external ports are closed or taken. Yields after each Service. */
export function* listClosedServices(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const owners = yield* findPortOwners(view);
  const problems: ClusterProblem[] = [];
  for (const row of iterateResources(view.resources, "Service")) {
    yield;
    const { closed } = readServiceAccess(row.object);
    const reasons =
      closed === undefined
        ? listBalancedPorts(row).flatMap(
            (port) => explainConflict(view, port, owners.get(getPortKey(port)) === row) ?? [],
          )
        : [explain("ports-stay-closed", { text: closed })];
    const [Reason] = reasons;
    if (Reason === undefined) continue;
    problems.push({
      ...describeObject(row.object, undefined),
      Code: "port-closed",
      Severity: "warning",
      ...toProblemText(Reason),
      Count: reasons.length,
    });
  }
  return problems;
}

/** Returns the oldest load balancer of each port. */
function* findPortOwners(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, ResourceRow<Service>>> {
  const owners = new Map<string, ResourceRow<Service>>();
  for (const row of iterateResources(view.resources, "Service")) {
    for (const key of listBalancedPorts(row).map(getPortKey)) {
      const owner = owners.get(key);
      if (owner === undefined || row.createIndex < owner.createIndex) owners.set(key, row);
    }
    yield;
  }
  return owners;
}

function listBalancedPorts({ object: { spec } }: ResourceRow<Service>): readonly ServicePort[] {
  return spec.type === "LoadBalancer" ? (spec.ports ?? []) : [];
}

function getPortKey({ port, protocol }: ServicePort): string {
  return `${port}/${protocol.toLowerCase()}`;
}

function explainConflict(
  view: WorkloadStateView,
  wanted: ServicePort,
  isOldest: boolean,
): Explanation | undefined {
  const port = getPortKey(wanted);
  if (wanted.protocol === "TCP" && INGRESS_PORTS.includes(wanted.port) && view.routes.size > 0)
    return explain("port-used-by-proxy", { port });
  const isPublished = view
    .servicesOfPort(wanted.port)
    .flatMap(({ endpoint }) => endpoint.ports)
    .some(({ PublishedPort, Protocol = "tcp" }) => `${PublishedPort}/${Protocol}` === port);
  return isPublished || !isOldest ? explain("port-used-by-service", { port }) : undefined;
}
