// ingress-nginx matches some paths more widely than whole, case-sensitive segments. A restriction
// must cover those requests too, so the route of a restricted Ingress records them in its labels.
import type { Ingress } from "../model/kubernetes/index.ts";
import type { IngressRoute, IngressSettings, Labels, RouteRule } from "../model/workload/index.ts";

const IGNORES_CASE_LABEL = "kvorum.io/ignores-case";

/** Returns the route labels that mark the loosely matched paths of a restricted Ingress. */
export function buildLoosePathLabels({ spec }: Ingress, settings: IngressSettings): Labels {
  const isRegex = settings.usesRegex === true || settings.rewriteTarget !== undefined;
  const labels: Record<string, string> = isRegex ? { [IGNORES_CASE_LABEL]: "" } : {};
  for (const { host = "", http } of spec.rules ?? [])
    for (const { path = "/", pathType } of http?.paths ?? [])
      if ((isRegex || pathType === "ImplementationSpecific") && !path.endsWith("/"))
        labels[getPartialLabel(host, path)] = "";
  return labels;
}

/** Returns how a rule matches loosely, according to the labels of its route. */
export function readLooseMatch(
  labels: Labels,
  { Host, Path, Match }: RouteRule,
): Pick<IngressRoute, "loose"> {
  const ignoresCase = IGNORES_CASE_LABEL in labels;
  const isPartial = Match === "prefix" && getPartialLabel(Host, Path) in labels;
  return ignoresCase || isPartial ? { loose: { ignoresCase, isPartial } } : {};
}

function getPartialLabel(host: string, path: string): string {
  return `kvorum.io/partial-path:${host}${path}`;
}
