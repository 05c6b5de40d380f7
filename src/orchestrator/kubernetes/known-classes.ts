import { getResource } from "../../model/index.ts";
import type { Ingress } from "../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { validateDnsSubdomain } from "./registry/validation/names.ts";

export const INGRESS_CONTROLLER = "kvorum.io/ingress";
/** The classes that Kvorum serves unless an IngressClass gives them to another controller. */
export const BUILT_IN_CLASSES = ["kvorum", "nginx", "traefik"];
export const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

/** Returns why no controller serves an Ingress, if it names a class that does not exist. */
export function explainUnknownClass(
  view: WorkloadStateView,
  { spec, metadata }: Ingress,
): string | undefined {
  const name = spec.ingressClassName || metadata.annotations?.[CLASS_ANNOTATION];
  // A name that no IngressClass can have is an annotation for a controller that needs none.
  if (!name || BUILT_IN_CLASSES.includes(name) || validateDnsSubdomain(name) !== undefined)
    return undefined;
  const found = getResource(view.resources, "IngressClass", undefined, name);
  return found === undefined ? formatUnknownClass(name) : undefined;
}

export function formatUnknownClass(name: string): string {
  return `This Ingress is not served, because no IngressClass is named ${name}. To serve the class on every node, an operator can create one with the controller ${INGRESS_CONTROLLER}`;
}
