import { type Explanation, explain, getResource } from "../../../../model/index.ts";
import type { Ingress } from "../../../../model/kubernetes/index.ts";
import type { RouteRow } from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { findPortClaim } from "../../routing/port-holders.ts";
import { INGRESS_PORTS } from "../limits.ts";
import { qualifyName } from "../objects.ts";
import { validateDnsSubdomain } from "../registry/validation/names.ts";

export const INGRESS_CONTROLLER = "kvorum.io/ingress";
/** The classes that Kvorum serves unless an IngressClass gives them to another controller. */
export const BUILT_IN_CLASSES = ["kvorum", "nginx", "traefik"];
export const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

export function findIngressRoute(
  view: WorkloadStateView,
  { metadata }: Ingress,
): RouteRow | undefined {
  const name = qualifyName(metadata.namespace ?? "", metadata.name);
  return view.routes.get(view.idOf("routes", name) ?? "");
}

/** Returns a warning if Kvorum will not serve an Ingress because of its class or ports. */
export function listClassWarnings(view: WorkloadStateView, ingress: Ingress): readonly string[] {
  const name = ingress.spec.ingressClassName || ingress.metadata.annotations?.[CLASS_ANNOTATION];
  const taken = listIngressPorts(ingress)
    .filter((port) => findPortClaim(view, `${port}/tcp`)?.PrecedesRoutes)
    .map(describeTakenPort);
  if (!name) return taken;
  const found = getResource(view.resources, "IngressClass", undefined, name)?.object;
  if (found === undefined)
    return BUILT_IN_CLASSES.includes(name) ? taken : [describeUnknownClass(name).Text];
  const controller = found.spec?.controller;
  if (controller === INGRESS_CONTROLLER) return taken;
  return [
    `Kvorum's proxy does not serve this Ingress, because the IngressClass ${name} belongs to the controller ${controller}`,
  ];
}

/** Returns why no controller serves an Ingress, if it names a class that does not exist. */
export function explainUnknownClass(
  view: WorkloadStateView,
  { spec, metadata }: Ingress,
): Explanation | undefined {
  const name = spec.ingressClassName || metadata.annotations?.[CLASS_ANNOTATION];
  // A name that no IngressClass can have is an annotation for a controller that needs none.
  if (!name || BUILT_IN_CLASSES.includes(name) || validateDnsSubdomain(name) !== undefined)
    return undefined;
  const found = getResource(view.resources, "IngressClass", undefined, name);
  return found === undefined ? describeUnknownClass(name) : undefined;
}

export function describeUnknownClass(name: string): Explanation {
  return explain("class-unknown", { name, controller: INGRESS_CONTROLLER });
}

export function listIngressPorts({ spec }: Ingress): readonly number[] {
  return spec.tls === undefined ? INGRESS_PORTS.slice(0, 1) : INGRESS_PORTS;
}

export function describeTakenPort(port: number): string {
  return `Kvorum's proxy does not serve this Ingress on port ${port}, because another service holds that port. Use the IngressClass of that service, or free the port`;
}
