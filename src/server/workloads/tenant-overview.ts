import type { ClusterProblem } from "../../model/index.ts";
import type { WorkloadStateView } from "../state/index.ts";
import type { WorkloadSummary } from "./orchestrator-service.ts";

/**
 * Selects the problems and rollouts of the Kubernetes namespaces that a token may read, and counts
 * their services. Omits remedies and node outages, which describe the rest of the cluster.
 */
export function* selectTenantWorkloads(
  view: WorkloadStateView,
  summary: WorkloadSummary,
  canReadNamespace: (name: string) => boolean,
): Generator<void, Pick<WorkloadSummary, "problems" | "rollouts" | "services">> {
  const canRead = (namespace = ""): boolean => namespace !== "" && canReadNamespace(namespace);
  const names = new Set<string>();
  for (const [, { spec }] of view.services.entries()) {
    // Check the owner, because a Compose project can have the same name as a namespace.
    if (spec.Owner?.FrontEnd === "kubernetes" && canRead(spec.Namespace)) names.add(spec.Name);
    yield;
  }
  const isOwn = ({ Service, Resource, Namespace, Deleted }: ClusterProblem): boolean => {
    if (Resource !== undefined) return canRead(/^\w+ ([^/]+)\//.exec(Resource)?.[1]);
    return canRead(Namespace) && (Deleted === true || names.has(Service));
  };
  const problems: ClusterProblem[] = [];
  for (const { Remedies: _remedies, CausedBy, ...problem } of summary.problems) {
    if (isOwn(problem))
      problems.push(CausedBy?.startsWith("service/") ? { ...problem, CausedBy } : problem);
    yield;
  }
  const rollouts = summary.rollouts.filter(({ Service }) => names.has(Service));
  return { problems, rollouts, services: names.size };
}
