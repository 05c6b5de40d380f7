// The proxy does not split traffic, so a canary Ingress must not take all requests from the main
// one because it is older. Its route has a label that orders it last.
import type { Labels, RouteSpec } from "../../../model/workload/index.ts";

const CANARY_ANNOTATION = "nginx.ingress.kubernetes.io/canary";
const CANARY_LABEL = "kvorum.io/canary";

export interface OrderedRoute {
  readonly createIndex: number;
  readonly spec: RouteSpec;
}

/** Returns the route labels that mark a canary Ingress, unless its weight asks for all requests. */
export function buildCanaryLabels(isCanary: boolean | undefined, annotations: Labels = {}): Labels {
  const weight = Number(annotations[`${CANARY_ANNOTATION}-weight`]);
  const total = Number(annotations[`${CANARY_ANNOTATION}-weight-total`]) || 100;
  return isCanary !== true || weight >= total ? {} : { [CANARY_LABEL]: "" };
}

export function isCanaryRoute(spec: RouteSpec): boolean {
  return CANARY_LABEL in spec.Labels;
}

/** Orders routes by their claim to equally restricted rules: oldest first, and canaries last. */
export function compareRoutes(a: OrderedRoute, b: OrderedRoute): number {
  const byRole = Number(isCanaryRoute(a.spec)) - Number(isCanaryRoute(b.spec));
  return byRole || a.createIndex - b.createIndex;
}
