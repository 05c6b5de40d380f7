import { type Explanation, explain, quote } from "../../../../model/index.ts";
import { type Ingress, NAMESPACE_HOSTS_ANNOTATION } from "../../../../model/kubernetes/index.ts";
import {
  findCoveringWildcard,
  listRouteHosts,
  type RouteRule,
  type RouteSpec,
} from "../../../../model/workload/index.ts";
import { recordWarning } from "../events.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { TOPICS } from "../topics.ts";

/** Lists the hosts whose rules were left out of a route. The overview reports them. */
const REFUSED_HOSTS_LABEL = "kvorum.io/refused-hosts";

/**
 * Returns an Ingress's route without the rules and certificates for other tenants' hosts, and
 * records an event for each such host. The stored route is the namespace's claim on the others.
 */
export function claimHosts(pass: ReconcileContext, ingress: Ingress, wanted: RouteSpec): RouteSpec {
  const { spec, lost } = yieldToLabels(pass, ingress, wanted);
  const granted = new Set(listRouteHosts(spec).filter((host) => claimHost(pass, ingress, host)));
  for (const host of new Set(spec.Tls?.flatMap(({ Hosts }) => Hosts)))
    if (!host.startsWith("*") && isForeign(pass, host)) reportForeignHost(pass, ingress, host);
  const Rules = spec.Rules.flatMap((rule): readonly RouteRule[] => {
    if (granted.has(rule.Host.toLowerCase())) return [rule];
    // A default backend still serves the hosts of its own Ingress.
    return rule.Match === "default" ? [...granted].map((Host) => ({ ...rule, Host })) : [];
  });
  const needed = spec.Rules.filter(({ Match }) => Match !== "default" || granted.size === 0);
  const foreign = listRouteHosts({ ...spec, Rules: needed }).filter((host) => !granted.has(host));
  const refused = [...new Set([...foreign, ...lost])];
  if (refused.length === 0) return { ...spec, Rules };
  const Tls = (granted.size === 0 ? [] : (spec.Tls ?? [])).flatMap((entry) => {
    // The certificate of a refused wildcard still serves the names that its own Ingress has.
    const Hosts = entry.Hosts.flatMap((host) =>
      refused.includes(host)
        ? [...granted].filter((own) => findCoveringWildcard(own) === host)
        : host,
    );
    return Hosts.length === 0 && entry.Hosts.length > 0 ? [] : { ...entry, Hosts };
  });
  const Labels = {
    ...spec.Labels,
    [REFUSED_HOSTS_LABEL]: refused.map((host) => host || "*").join(),
  };
  return { ...spec, Labels, Rules, Tls };
}

/**
 * Removes the rules that equal a route label, and returns their hosts. Age does not count, because
 * a namespace can claim a host while the operator's service is being recreated.
 */
function yieldToLabels(
  pass: ReconcileContext,
  ingress: Ingress,
  spec: RouteSpec,
): { readonly spec: RouteSpec; readonly lost: readonly string[] } {
  const covered = new Set(
    spec.Rules.filter((rule) => pass.index.hosts.shadowsLabel(pass.namespace, rule)),
  );
  const lost = listRouteHosts({ ...spec, Rules: [...covered] });
  for (const host of lost) {
    pass.subscribe(TOPICS.host(host));
    pass.subscribe(TOPICS.host(findCoveringWildcard(host) ?? host));
    reportForeignHost(pass, ingress, host);
  }
  return { spec: { ...spec, Rules: spec.Rules.filter((rule) => !covered.has(rule)) }, lost };
}

/** Returns a message for each host whose rules `claimHosts` has left out of a route. */
export function explainRefusedHosts({ Labels, Namespace = "" }: RouteSpec): readonly Explanation[] {
  const hosts = Labels[REFUSED_HOSTS_LABEL]?.split(",") ?? [];
  return hosts.map((host) => explainForeignHost(Namespace, host === "*" ? "" : host));
}

function claimHost(pass: ReconcileContext, ingress: Ingress, host: string): boolean {
  if (isForeign(pass, host)) {
    reportForeignHost(pass, ingress, host);
    return false;
  }
  const { hosts } = pass.index;
  if (!hosts.held.holds(pass.namespace, host)) pass.batch.hosts.count(pass.namespace, host, 1);
  // An earlier release allowed this without an assignment, and an operator's label still does.
  if (hosts.isSharedWithoutAssignment(host)) {
    const message = `Routes outside this namespace also serve ${describeHost(host).what.Text}. If that is intended, an operator can add ${host || "*"} to the annotation ${NAMESPACE_HOSTS_ANNOTATION} of namespace ${pass.namespace}`;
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
  recordWarning(pass, ingress, "HostInUse", explainForeignHost(pass.namespace, host).Text);
}

function explainForeignHost(namespace: string, host: string): Explanation {
  return explain("host-refused", { ...describeHost(host), name: namespace });
}

/** Returns the parameters of a sentence about sharing a host. */
export function describeHost(host: string): { what: Explanation; host: string; key: string } {
  const what = host === "" ? explain("unlisted-hosts") : quote(host);
  return { what, host: host || "*", key: NAMESPACE_HOSTS_ANNOTATION };
}
