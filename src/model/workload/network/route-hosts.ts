import type { RouteSpec } from "./routing.ts";

/** The tenant of all routes that are not Ingresses. Only operators can write them. */
export const OPERATOR_TENANT = "";

/** Returns the Kubernetes namespace that a route belongs to, or `OPERATOR_TENANT`. */
export function getRouteTenant({ Owner, Namespace }: RouteSpec): string {
  return Owner?.FrontEnd === "kubernetes" && Namespace ? Namespace : OPERATOR_TENANT;
}

/** Returns the distinct hosts of a route's rules in lower case. An empty one means any host. */
export function listRouteHosts(spec: RouteSpec | undefined): readonly string[] {
  return [...new Set(spec?.Rules.map(({ Host }) => Host.toLowerCase()))];
}

/** Returns the wildcard that matches a host name, or `undefined` for a pattern. */
export function findCoveringWildcard(host: string): string | undefined {
  const dot = host.indexOf(".");
  return dot > 0 && !host.startsWith("*") ? `*${host.slice(dot)}` : undefined;
}
