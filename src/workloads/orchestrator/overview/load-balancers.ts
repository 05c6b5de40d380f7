import {
  type ClusterProblem,
  type Explanation,
  explain,
  iterateResources,
  type ResourceRow,
  toProblemText,
} from "../../../model/index.ts";
import {
  readServiceAccess,
  type Service,
  type ServicePort,
} from "../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { INGRESS_PORTS } from "../kubernetes/limits.ts";
import { findHeldPort } from "../routing/port-holders.ts";
import { describeObject } from "./kubernetes.ts";

/** Finds the Services whose external ports are closed or taken. Yields after each Service. */
export function* listClosedServices(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  for (const row of iterateResources(view.resources, "Service")) {
    yield;
    const { closed } = readServiceAccess(row.object);
    const reasons =
      closed === undefined
        ? listBalancedPorts(row).flatMap((port) => explainConflict(view, row, port) ?? [])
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

function listBalancedPorts({ object: { spec } }: ResourceRow<Service>): readonly ServicePort[] {
  return spec.type === "LoadBalancer" ? (spec.ports ?? []) : [];
}

function explainConflict(
  view: WorkloadStateView,
  row: ResourceRow,
  wanted: ServicePort,
): Explanation | undefined {
  const port = `${wanted.port}/${wanted.protocol.toLowerCase()}`;
  const held = findHeldPort(view, row, port);
  if (held?.PrecedesRoutes === false && INGRESS_PORTS.includes(wanted.port))
    return explain("port-used-by-proxy", { port });
  // The only Service that asks for a port is about to get it.
  const users = view.servicesOfPort(wanted.port).length + view.resourcesOfPort(wanted.port).length;
  return held === undefined && users > 1 ? explain("port-used-by-service", { port }) : undefined;
}
