// No controller serves an Ingress of an unknown class, so a broader route would get its restricted
// paths. Their closed routes are not stored, because they must claim no host, port or certificate.
import type { TreeDiffEntry } from "../../../lib/util/collections/cow-diff.ts";
import { iterateResources, type ResourceRow } from "../../../model/index.ts";
import type { Ingress } from "../../../model/kubernetes/index.ts";
import {
  type IngressRoute,
  type RouteRule,
  readIngressAnnotations,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { translatePath } from "../kubernetes/network/ingress-paths.ts";
import { explainUnknownClass } from "../kubernetes/network/known-classes.ts";
import { getRuleKey } from "../kubernetes/rule-index.ts";
import type { IngressIsolation } from "./ingress-isolation.ts";

/** Reports whether a change to an object can affect the result of `closeUnservedPaths`. */
export function affectsUnservedPaths(
  view: WorkloadStateView,
  { before, after }: TreeDiffEntry<ResourceRow>,
): boolean {
  return [before?.object, after?.object].some(
    (object) =>
      object?.kind === "IngressClass" ||
      (object?.kind === "Ingress" && explainUnknownClass(view, object) !== undefined),
  );
}

/**
 * Returns a closed route for each restricted path of an unknown class on a host of its namespace.
 * A served rule for the very same path stays, as with an internal and a public class.
 */
export function* closeUnservedPaths(
  view: WorkloadStateView,
  served: readonly IngressRoute[],
  isolation: IngressIsolation,
): Generator<void, readonly IngressRoute[]> {
  const closed: IngressRoute[] = [];
  let keys: ReadonlySet<string> | undefined;
  for (const { object } of iterateResources(view.resources, "Ingress")) {
    yield;
    const Closed = explainUnknownClass(view, object)?.Text;
    if (Closed === undefined) continue;
    keys ??= new Set(
      served.map(({ host, path, match }) => getRuleKey({ Host: host, Path: path, Match: match })),
    );
    const { namespace = "" } = object.metadata;
    for (const rule of listRestrictedRules(object))
      if (isolation.isOwn(namespace, rule.Host) && !keys.has(getRuleKey(rule)))
        closed.push({ host: rule.Host, path: rule.Path, match: rule.Match, options: { Closed } });
  }
  return closed;
}

function listRestrictedRules({
  metadata,
  spec: { rules = [] },
}: Ingress): readonly Pick<RouteRule, "Host" | "Path" | "Match">[] {
  const { settings, unenforced } = readIngressAnnotations(metadata.annotations);
  const { Allow, Deny, hasBasicAuth, authSecret } = settings;
  if ((unenforced[0] ?? Allow ?? Deny ?? hasBasicAuth ?? authSecret) === undefined) return [];
  return rules.flatMap(({ host = "", http }) =>
    (http?.paths ?? []).map(({ path: Path = "/", pathType }) => {
      const Match = pathType === "Exact" ? "exact" : "prefix";
      return { ...translatePath({ Path, Match }, settings, true), Host: host.toLowerCase() };
    }),
  );
}
