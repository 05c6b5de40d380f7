import { type Ingress, NAMESPACE_HOSTS_ANNOTATION } from "../../model/kubernetes/index.ts";
import {
  findCoveringWildcard,
  listRouteHosts,
  type RouteRule,
  type RouteSpec,
} from "../../model/workload/index.ts";
import { recordWarning } from "./events.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { TOPICS } from "./topics.ts";

/**
 * Returns an Ingress's route without the rules for other tenants' hosts, and records an event for
 * each such host. The stored route is the namespace's claim on the remaining hosts.
 */
export function claimHosts(pass: ReconcileContext, ingress: Ingress, spec: RouteSpec): RouteSpec {
  const granted = new Set(listRouteHosts(spec).filter((host) => claimHost(pass, ingress, host)));
  for (const host of new Set(spec.Tls?.flatMap(({ Hosts }) => Hosts)))
    if (!host.startsWith("*") && isForeign(pass, host)) reportForeignHost(pass, ingress, host);
  const Rules = spec.Rules.flatMap((rule): readonly RouteRule[] => {
    if (granted.has(rule.Host.toLowerCase())) return [rule];
    // A default backend still serves the hosts of its own Ingress.
    return rule.Match === "default" ? [...granted].map((Host) => ({ ...rule, Host })) : [];
  });
  return { ...spec, Rules };
}

function claimHost(pass: ReconcileContext, ingress: Ingress, host: string): boolean {
  if (isForeign(pass, host)) {
    reportForeignHost(pass, ingress, host);
    return false;
  }
  const { held, assigned } = pass.index.hosts;
  if (!held.holds(pass.namespace, host)) pass.batch.hosts.count(pass.namespace, host, 1);
  // An earlier release allowed this without an assignment, and an operator's label still does.
  if (held.countHolders(host) > 1 && assigned.countHolders(host) === 0) {
    const message = `Routes outside this namespace also serve ${describeHost(host)}. If that is intended, ${describeAssignment(pass, host)}`;
    recordWarning(pass, ingress, "HostShared", message);
  }
  return true;
}

function isForeign(pass: ReconcileContext, host: string): boolean {
  const { namespace, batch, index } = pass;
  pass.subscribe(TOPICS.host(host));
  if (index.hosts.held.holds(namespace, host)) return false;
  const isTaken =
    index.hosts.held.isForeign(namespace, host) || batch.hosts.isForeign(namespace, host);
  if (isTaken) pass.subscribe(TOPICS.host(findCoveringWildcard(host) ?? host));
  return isTaken;
}

function reportForeignHost(pass: ReconcileContext, ingress: Ingress, host: string): void {
  const message = `This Ingress does not serve ${describeHost(host)}, because a route outside this namespace does. To share, ${describeAssignment(pass, host)}`;
  recordWarning(pass, ingress, "HostInUse", message);
}

function describeHost(host: string): string {
  return host === "" ? "requests for unlisted hosts" : host;
}

function describeAssignment({ namespace }: ReconcileContext, host: string): string {
  return `an operator can add ${host || "*"} to the annotation ${NAMESPACE_HOSTS_ANNOTATION} of namespace ${namespace}`;
}
