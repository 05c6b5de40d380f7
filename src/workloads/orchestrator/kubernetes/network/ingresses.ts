import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { quote } from "../../../../model/index.ts";
import type {
  Ingress,
  IngressBackend,
  LoadBalancerStatus,
} from "../../../../model/kubernetes/index.ts";
import {
  closeRoute,
  listRouteHosts,
  type RouteRow,
  type RouteRule,
  type RouteSpec,
  restrictsAccess,
} from "../../../../model/workload/index.ts";
import { buildLoosePathLabels } from "../../routing/loose-paths.ts";
import { buildCanaryLabels } from "../../routing/route-order.ts";
import { buildRedirectLabels } from "../../routing/tls-redirects.ts";
import { recordWarning } from "../events.ts";
import { qualifyName, toObjectOwner } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { getRuleKey } from "../rule-index.ts";
import { TOPICS } from "../topics.ts";
import { admitIngressClass } from "./ingress-classes.ts";
import { claimHosts } from "./ingress-hosts.ts";
import { getRedirectOption, inspectBackend, readIngressOptions } from "./ingress-options.ts";
import { translatePath } from "./ingress-paths.ts";
import { describeTakenPort, listIngressPorts } from "./known-classes.ts";
import { getEndpointName } from "./services.ts";

/**
 * Translates an Ingress to a route, and writes the load balancer addresses to its status unless
 * other routes have all of its rules. An Ingress of a class that Kvorum does not serve is left
 * alone.
 */
export function reconcileIngress(pass: ReconcileContext): void {
  const ingress = pass.get("Ingress", pass.name);
  if (ingress === undefined || !admitIngressClass(pass, ingress)) {
    // Withdraw the addresses only once, because the status now belongs to another controller.
    const current = pass.get("Ingress", pass.name);
    if (current !== undefined && pass.listOwned("routes").length > 0)
      pass.put({ ...current, status: { loadBalancer: {} } });
    pass.syncRow("routes", undefined);
    return;
  }
  const wanted = translateIngress(pass, ingress);
  const spec = claimHosts(pass, ingress, wanted);
  pass.syncRow("routes", spec);
  reportClosedRules(pass, ingress, spec);
  reportMissingSecrets(pass, ingress);
  reportAcmeProblems(pass, ingress, spec);
  // The index of rules has only stored routes. Storing this one queues the Ingress again.
  const [route] = pass.listOwned("routes");
  if (route === undefined || !deepEqual(route.spec, spec)) return;
  const shadowed = reportShadowedRules(pass, ingress, route);
  const isDisplaced = wanted.Rules.length > 0 && shadowed === spec.Rules.length;
  pass.put({
    ...ingress,
    status: isDisplaced ? { loadBalancer: {} } : reportTakenPorts(pass, ingress),
  });
}

/** Records an event for each port that a service holds, and returns the nodes that have one left. */
function reportTakenPorts(pass: ReconcileContext, ingress: Ingress): LoadBalancerStatus {
  pass.subscribe(TOPICS.ingressPorts);
  const takenOn = listIngressPorts(ingress).map((port) => {
    const nodeIds = [...(pass.index.ports?.listPortErrors(`${port}/http`).keys() ?? [])];
    if (nodeIds.length > 0) recordWarning(pass, ingress, "PortInUse", describeTakenPort(port));
    return new Set(nodeIds.map((id) => pass.getNode(id)?.status.address));
  });
  const all = pass.getLoadBalancerStatus().loadBalancer?.ingress ?? [];
  const open = all.filter(({ ip }) => takenOn.some((addresses) => !addresses.has(ip)));
  return { loadBalancer: { ingress: open } };
}

/** Records an event for each rule that another route overrides, and returns their number. */
function reportShadowedRules(pass: ReconcileContext, ingress: Ingress, route: RouteRow): number {
  const reasons = route.spec.Rules.flatMap((rule) => {
    pass.subscribe(TOPICS.rule(getRuleKey(rule)));
    return pass.index.hosts.rules.explainShadowing(route, rule) ?? [];
  });
  for (const reason of reasons) recordWarning(pass, ingress, "RuleShadowed", reason.Text);
  return reasons.length;
}

function reportAcmeProblems(pass: ReconcileContext, ingress: Ingress, spec: RouteSpec): void {
  for (const host of listRouteHosts(spec)) {
    pass.subscribe(TOPICS.acmeProblem(host));
    const problem = pass.view.certificates.get(host)?.problem;
    if (problem) recordWarning(pass, ingress, "CertificateNotIssued", `${host}: ${problem}`);
  }
}

function reportClosedRules(pass: ReconcileContext, ingress: Ingress, { Rules }: RouteSpec): void {
  for (const reason of new Set(Rules.flatMap(({ Options }) => Options?.Closed ?? [])))
    recordWarning(pass, ingress, "RouteClosed", `Requests get status 503: ${reason}`);
}

function reportMissingSecrets(pass: ReconcileContext, ingress: Ingress): void {
  for (const { secretName } of ingress.spec.tls ?? []) {
    if (!secretName || pass.getSpec("Secret", secretName) !== undefined) continue;
    const message = `Secret ${secretName} does not exist. Its hosts get a certificate from ACME if the cluster uses that, and otherwise a self-signed one`;
    recordWarning(pass, ingress, "SecretNotFound", message);
  }
}

function translateIngress(pass: ReconcileContext, ingress: Ingress): RouteSpec {
  const { namespace } = pass;
  const { rules = [], tls = [], defaultBackend } = ingress.spec;
  const { settings, shared } = readIngressOptions(pass, ingress);
  const buildRules = (
    { service }: IngressBackend,
    rule: Pick<RouteRule, "Host" | "Path" | "Match">,
  ): readonly RouteRule[] => {
    const port = service?.port?.name ?? service?.port?.number;
    const { Options: rewriting, ...path } = translatePath(rule, settings, restrictsAccess(shared));
    if (service === undefined || port === undefined) {
      if (rule.Match === "default" || !restrictsAccess(shared)) return [];
      // Without a rule, the requests for this restricted path would go to an open route.
      const Backend = { Kind: "endpoint", Name: getEndpointName(namespace, ""), Port: 80 } as const;
      const Options = closeRoute(quote("only Service backends are supported"));
      return [{ Host: rule.Host, ...path, Backend, Options }];
    }
    const declared = inspectBackend(pass, ingress, service.name, port);
    const Protocol = settings.Protocol ?? declared;
    const Options = {
      ...rewriting,
      ...shared,
      ...getRedirectOption(ingress, settings, rule.Host),
      ...(Protocol && { Protocol }),
    };
    return [
      {
        Host: rule.Host,
        ...path,
        Backend: { Kind: "endpoint", Name: getEndpointName(namespace, service.name), Port: port },
        ...(Object.keys(Options).length > 0 && { Options }),
      },
    ];
  };
  return {
    Name: qualifyName(namespace, ingress.metadata.name),
    Labels: {
      ...buildCanaryLabels(settings.isCanary, ingress.metadata.annotations),
      ...buildRedirectLabels(settings),
      ...buildLoosePathLabels(ingress, settings, restrictsAccess(shared)),
    },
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
