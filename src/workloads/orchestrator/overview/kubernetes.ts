import {
  type ClusterProblem,
  explain,
  getResource,
  iterateResources,
  quote,
  toProblemText,
} from "../../../model/index.ts";
import {
  type AnyKubeObject,
  type Ingress,
  isResourceKind,
  type KubeObject,
  parseTime,
} from "../../../model/kubernetes/index.ts";
import {
  listTokenFiles,
  readIngressAnnotations,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { explainEvent } from "../kubernetes/events.ts";
import { explainUnknownClass, findIngressRoute } from "../kubernetes/network/known-classes.ts";
import { findController } from "../kubernetes/objects.ts";
import { getTaskRevision, getTemplateRevision } from "../kubernetes/workloads/template-revision.ts";
import { findMissingCapability, isTaskTerminal, POLICY_REQUIREMENTS } from "../plan/index.ts";
import { MAX_OBJECT_WAIT_MS } from "./limits.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

/** Services by the UID of the object that owns them. */
type OwnedServices = ReadonlyMap<string | undefined, ServiceRow>;

/**
 * Returns the problems that are visible on Kubernetes objects but not on their underlying services.
 * Yields after each object.
 */
export function* listKubernetesProblems(
  view: WorkloadStateView,
): Generator<void, ClusterProblem[]> {
  if (view.resources.size === 0) return [];
  const services = new Map<string | undefined, ServiceRow>();
  for (const [, row] of view.services.entries()) {
    services.set(row.spec.Owner?.Uid, row);
    yield;
  }
  const problems = yield* listInvalidWorkloads(view, services);
  for (const { object, updatedAt: At } of iterateResources(view.resources, "Ingress")) {
    yield;
    for (const problem of listIngressProblems(view, object))
      problems.push({ ...describeObject(object, undefined), ...problem, Severity: "warning", At });
  }
  return [...problems, ...(yield* listUnenforcedPolicies(view))];
}

function* listIngressProblems(
  view: WorkloadStateView,
  ingress: Ingress,
): Generator<Pick<ClusterProblem, "Code" | "Message" | "Reason">, void> {
  const unknownClass = explainUnknownClass(view, ingress);
  if (unknownClass !== undefined) yield { Code: "route-closed", ...toProblemText(unknownClass) };
  if (findIngressRoute(view, ingress) === undefined) return;
  const { skipped } = readIngressAnnotations(ingress.metadata.annotations);
  if (skipped.length > 0) {
    const text = `Kvorum cannot apply these annotations, so they have no effect: ${skipped.join(", ")}`;
    yield { Code: "policy-unenforced", ...toProblemText(quote(text)) };
  }
}

/** Finds the nodes whose pods' policies have no effect. */
function* listUnenforcedPolicies(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  const [policy] = iterateResources(view.resources, "NetworkPolicy");
  if (policy === undefined) return problems;
  for (const [id, node] of view.nodes.entries()) {
    yield;
    const missing = findMissingCapability(node, POLICY_REQUIREMENTS);
    if (missing === undefined) continue;
    const { length: Count } = view
      .tasksOfNode(id)
      .filter((task) => !isTaskTerminal(task) && view.isSelectedByPolicy(task));
    if (Count === 0) continue;
    const reason = explain("policy-unenforced", { text: missing.reason });
    problems.push({
      Code: "policy-unenforced",
      Severity: "warning",
      Service: "",
      Node: node.agentName,
      Count,
      ...toProblemText(reason),
      At: node.updatedAt,
    });
  }
  return problems;
}

/** Finds the workloads that the controller refused to run, from its `FailedCreate` events. */
function* listInvalidWorkloads(
  view: WorkloadStateView,
  services: OwnedServices,
): Generator<void, ClusterProblem[]> {
  const latest = new Map<string, ClusterProblem>();
  for (const { object: event, updatedAt } of iterateResources(view.resources, "Event")) {
    yield;
    const { kind = "", namespace, name = "", uid = "" } = event.involvedObject ?? {};
    if (event.reason !== "FailedCreate" || !isResourceKind(kind)) continue;
    const object = getResource(view.resources, kind, namespace, name)?.object;
    const service = services.get(uid);
    if (object?.metadata.uid !== uid) continue;
    // Once a service runs the workload, its waiting tasks report a refusal instead of the event.
    const isRunByController = services.has(findController(object)?.uid ?? "");
    if (service ? isApplied(object, service) : isRunByController) continue;
    if (updatedAt < (latest.get(uid)?.At ?? 0)) continue;
    latest.set(uid, {
      ...describeObject(object, service),
      Code: "workload-invalid",
      Severity: service === undefined ? "critical" : "warning",
      ...toProblemText(explainEvent(event)),
      At: updatedAt,
    });
  }
  return [...latest.values()];
}

/** Reports whether a service runs the current pod template of its workload. */
function isApplied(object: AnyKubeObject, { spec }: ServiceRow): boolean {
  const { kind } = object;
  const isSet = kind === "DaemonSet" || kind === "ReplicaSet" || kind === "StatefulSet";
  if (!isSet && kind !== "Deployment") return true;
  return getTemplateRevision(object.spec.template) === getTaskRevision(spec.TaskTemplate);
}

/** Finds pods that run without their token, because their ServiceAccount does not exist. */
export function findMissingAccount(state: ServiceState): ClusterProblem | undefined {
  const { view, service, running, now } = state;
  const [task] = running;
  if (task === undefined || now - service.createdAt < MAX_OBJECT_WAIT_MS) return undefined;
  const name = listTokenFiles(task.spec)[0]?.Account ?? "default";
  if (
    name === "default" ||
    getResource(view.resources, "ServiceAccount", service.spec.Namespace, name)
  )
    return undefined;
  const Reason = explain("account-missing", { name });
  return buildServiceProblem(state, "workload-invalid", {
    Severity: "warning",
    ...toProblemText(Reason),
  });
}

/** Returns the problem of a service whose Deployment has exceeded its progress deadline. */
export function findStalledUpdate(
  view: WorkloadStateView,
  service: ServiceRow,
): ClusterProblem | undefined {
  const { Owner, Namespace } = service.spec;
  if (Owner?.Kind !== "Deployment") return undefined;
  const deployment = getResource(view.resources, "Deployment", Namespace, Owner.Name)?.object;
  if (deployment === undefined || deployment.metadata.uid !== Owner.Uid) return undefined;
  const stalled = deployment.status?.conditions?.find(
    ({ reason }) => reason === "ProgressDeadlineExceeded",
  );
  if (stalled === undefined) return undefined;
  const replicaSet = `${Owner.Name}-${getTemplateRevision(deployment.spec.template)}`;
  return {
    ...describeObject(deployment, service),
    Code: "update-stalled",
    Severity: "warning",
    ...toProblemText(explain("rollout-stalled", { name: `"${replicaSet}"` })),
    At: parseTime(stalled.lastTransitionTime ?? deployment.metadata.creationTimestamp),
  };
}

export function describeObject(
  { kind, metadata }: KubeObject,
  service: ServiceRow | undefined,
): Pick<ClusterProblem, "Service" | "Node" | "Count"> & { readonly Resource: string } {
  const { namespace, name } = metadata;
  const Resource = namespace ? `${kind} ${namespace}/${name}` : `${kind} ${name}`;
  return { Service: service?.spec.Name ?? "", Node: "", Count: 1, Resource };
}
