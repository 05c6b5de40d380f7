import type { Ingress, IngressBackend } from "../../model/kubernetes/index.ts";
import type { RouteRule, RouteSpec } from "../../model/workload/index.ts";
import { claimHosts } from "./ingress-hosts.ts";
import { qualifyName, toObjectOwner } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { getEndpointName } from "./services.ts";

/**
 * Translates an Ingress to a route, regardless of its ingress class, and writes the load balancer
 * addresses to the Ingress status.
 */
export function reconcileIngress(pass: ReconcileContext): void {
  const ingress = pass.get("Ingress", pass.name);
  const spec = ingress && translateIngress(pass.namespace, ingress);
  pass.syncRow("routes", ingress && spec && claimHosts(pass, ingress, spec));
  if (ingress !== undefined) pass.put({ ...ingress, status: pass.getLoadBalancerStatus() });
}

function translateIngress(namespace: string, ingress: Ingress): RouteSpec {
  const { rules = [], tls = [], defaultBackend } = ingress.spec;
  const buildRules = (
    { service }: IngressBackend,
    rule: Omit<RouteRule, "Backend">,
  ): readonly RouteRule[] => {
    const port = service?.port?.name ?? service?.port?.number;
    if (service === undefined || port === undefined) return [];
    return [
      {
        ...rule,
        Backend: { Kind: "endpoint", Name: getEndpointName(namespace, service.name), Port: port },
      },
    ];
  };
  return {
    Name: qualifyName(namespace, ingress.metadata.name),
    Labels: {},
    Namespace: namespace,
    Owner: toObjectOwner(ingress),
    Rules: [
      ...rules.flatMap(({ host = "", http }) =>
        (http?.paths ?? []).flatMap(({ path = "/", pathType, backend }) =>
          buildRules(backend, {
            Host: host,
            Path: path,
            Match: pathType === "Exact" ? "exact" : "prefix",
          }),
        ),
      ),
      ...buildRules(defaultBackend ?? {}, { Host: "", Path: "/", Match: "default" }),
    ],
    Tls: tls.map(({ hosts = [], secretName }) => ({
      Hosts: hosts,
      Secret: secretName ? qualifyName(namespace, secretName) : "",
    })),
  };
}
