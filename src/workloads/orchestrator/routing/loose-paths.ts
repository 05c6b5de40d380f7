// ingress-nginx matches some paths more widely than whole, case-sensitive segments. A restriction
// must cover those requests too, so the route of a restricted Ingress records them in its labels.
import type { Ingress } from "../../../model/kubernetes/index.ts";
import {
  type IngressRoute,
  type IngressSettings,
  type Labels,
  listRouteHosts,
  type RouteRule,
  type RouteSpec,
  restrictsAccess,
} from "../../../model/workload/index.ts";

const IGNORES_CASE_LABEL = "kvorum.io/ignores-case";
/** Marks an open Ingress that makes nginx read all paths of its hosts as regular expressions. */
const USES_REGEX_LABEL = "kvorum.io/uses-regex";

/** Returns the route labels that mark the loosely matched paths of an Ingress. */
export function buildLoosePathLabels(
  { spec }: Ingress,
  settings: IngressSettings,
  isRestricted: boolean,
): Labels {
  const isRegex = settings.usesRegex === true || settings.rewriteTarget !== undefined;
  if (!isRestricted) return isRegex ? { [USES_REGEX_LABEL]: "" } : {};
  const labels: Record<string, string> = isRegex ? { [IGNORES_CASE_LABEL]: "" } : {};
  for (const { host = "", http } of spec.rules ?? [])
    for (const { path = "/", pathType } of http?.paths ?? [])
      if ((isRegex || pathType === "ImplementationSpecific") && !path.endsWith("/"))
        labels[getPartialLabel(host, path)] = "";
  return labels;
}

/** Tells how rules match loosely, from the labels of all routes of their namespace and host. */
export class LooseMatchIndex {
  /** The hosts that have regular expressions, as `NAMESPACE/HOST`. */
  readonly #regexHosts = new Set<string>();

  /** Records a route. All routes must be added before any call of `find`. */
  add(spec: RouteSpec): void {
    if (!usesRegex(spec.Labels)) return;
    for (const host of listRouteHosts(spec)) this.#regexHosts.add(`${spec.Namespace}/${host}`);
  }

  find(
    { Labels, Namespace }: RouteSpec,
    { Host, Path, Match, Options }: RouteRule,
  ): Pick<IngressRoute, "loose"> {
    const inheritsRegex =
      restrictsAccess(Options) &&
      !usesRegex(Labels) &&
      this.#regexHosts.has(`${Namespace}/${Host.toLowerCase()}`);
    const ignoresCase = inheritsRegex || IGNORES_CASE_LABEL in Labels;
    const isMarked = inheritsRegex ? !Path.endsWith("/") : getPartialLabel(Host, Path) in Labels;
    const isPartial = Match === "prefix" && isMarked;
    return ignoresCase || isPartial ? { loose: { ignoresCase, isPartial } } : {};
  }
}

function usesRegex(labels: Labels): boolean {
  return IGNORES_CASE_LABEL in labels || USES_REGEX_LABEL in labels;
}

function getPartialLabel(host: string, path: string): string {
  return `kvorum.io/partial-path:${host}${path}`;
}
