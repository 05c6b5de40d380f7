import type { Authorizer } from "../../model/acl/index.ts";
import type { ClusterProblem } from "../../model/index.ts";

/**
 * Hides the leader's problems from a tenant, except those of its own Kubernetes Services. A token's
 * description needs `acl:read`.
 */
export function filterLeaderProblems(
  authorizer: Authorizer,
  problems: readonly ClusterProblem[],
): readonly ClusterProblem[] {
  if (authorizer.allowsGlobal("operator", "read"))
    return authorizer.allowsGlobal("acl", "read")
      ? problems
      : problems.map(({ TokenDescription: _description, ...problem }) => problem);
  return problems.filter(({ Resource = "" }) => {
    const [, namespace] = /^Service ([^/]+)\//.exec(Resource) ?? [];
    return namespace !== undefined && authorizer.allows("kubernetes_namespace", namespace, "read");
  });
}
