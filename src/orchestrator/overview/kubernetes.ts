import {
  type ClusterProblem,
  getResource,
  listResources,
  type ServiceRow,
} from "../../model/index.ts";
import { isResourceKind, type KubeObject, parseTime } from "../../model/kubernetes/index.ts";
import type { SwarmStateView } from "../../server/state/index.ts";
import { getTaskRevision } from "../kubernetes/translate/task.ts";
import { getTemplateRevision } from "../kubernetes/workloads.ts";

/** Services by the UID of the object that owns them. */
type OwnedServices = ReadonlyMap<string | undefined, ServiceRow>;

/**
 * Returns the problems that are visible on Kubernetes objects but not on their underlying services.
 */
export function listKubernetesProblems(view: SwarmStateView): readonly ClusterProblem[] {
  if (view.resources.size === 0) return [];
  const services: OwnedServices = new Map(
    Array.from(view.services.entries(), ([, row]) => [row.spec.Owner?.Uid, row]),
  );
  return [...listInvalidWorkloads(view, services), ...listStalledDeployments(view, services)];
}

/** Finds the workloads that the controller refused to run, from its `FailedCreate` events. */
function listInvalidWorkloads(
  view: SwarmStateView,
  services: OwnedServices,
): readonly ClusterProblem[] {
  const latest = new Map<string, ClusterProblem>();
  for (const { object: event, updatedAt } of listResources(view.resources, "Event")) {
    const { kind = "", namespace, name = "", uid = "" } = event.involvedObject ?? {};
    if (event.reason !== "FailedCreate" || !isResourceKind(kind)) continue;
    const object = getResource(view.resources, kind, namespace, name)?.object;
    const service = services.get(uid);
    // Events outlive the errors that they report. Skip this event if the workload no longer exists
    // or if its service now runs the current pod template.
    if (object?.metadata.uid !== uid || (service !== undefined && isApplied(view, object, service)))
      continue;
    if (updatedAt < (latest.get(uid)?.At ?? 0)) continue;
    latest.set(uid, {
      ...describeObject(object, service),
      Code: "workload-invalid",
      Severity: service === undefined ? "critical" : "warning",
      Message: event.message ?? "",
      At: updatedAt,
    });
  }
  return [...latest.values()];
}

/** Reports whether a service runs the current pod template of its workload. */
function isApplied(
  view: SwarmStateView,
  { kind, metadata }: KubeObject,
  service: ServiceRow,
): boolean {
  const templated = (["Deployment", "ReplicaSet", "StatefulSet", "DaemonSet"] as const).find(
    (each) => each === kind,
  );
  const row =
    templated && getResource(view.resources, templated, metadata.namespace, metadata.name);
  if (row === undefined) return true;
  return (
    getTemplateRevision(row.object.spec.template) === getTaskRevision(service.spec.TaskTemplate)
  );
}

function listStalledDeployments(
  view: SwarmStateView,
  services: OwnedServices,
): readonly ClusterProblem[] {
  return listResources(view.resources, "Deployment").flatMap(({ object }): ClusterProblem[] => {
    const stalled = object.status?.conditions?.find(
      ({ reason }) => reason === "ProgressDeadlineExceeded",
    );
    const service = services.get(object.metadata.uid);
    if (stalled === undefined || service === undefined) return [];
    return [
      {
        ...describeObject(object, service),
        Code: "update-stalled",
        Severity: "warning",
        Message: stalled.message ?? "",
        At: parseTime(stalled.lastTransitionTime ?? object.metadata.creationTimestamp),
      },
    ];
  });
}

function describeObject(
  { kind, metadata }: KubeObject,
  service: ServiceRow | undefined,
): Pick<ClusterProblem, "Service" | "Node" | "Count"> & { readonly Resource: string } {
  const Resource = `${kind} ${metadata.namespace}/${metadata.name}`;
  return { Service: service?.spec.Name ?? "", Node: "", Count: 1, Resource };
}
