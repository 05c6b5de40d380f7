// Finds the Kubernetes objects that cannot do their work, although no task may have failed. Events
// outlive their causes, so the current state decides wherever it can.
import {
  type ClusterProblem,
  explain,
  getProblemId,
  getResource,
  iterateResources,
  listDefinitions,
  recognizeExplanation,
  toProblemText,
} from "../../../model/index.ts";
import {
  type AnyKubeObject,
  API_SERVICE,
  type Event,
  type HorizontalPodAutoscaler,
  type KubeObject,
  type PersistentVolumeClaim,
  parseTime,
} from "../../../model/kubernetes/index.ts";
import { listPersistentVolumes } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTerminating } from "../kubernetes/objects.ts";
import { describeObject } from "./kubernetes.ts";
import { MAX_OBJECT_WAIT_MS, MAX_STOP_DELAY_MS } from "./limits.ts";
import { findBlockedSchedule, findWaitingCronJob } from "./schedules.ts";

/** How long an autoscaler may lack metrics. Its pods may take as long to start. */
const MAX_METRICS_DELAY_MS = 5 * 60_000;

type Finding = Pick<ClusterProblem, "Code" | "Message" | "Reason" | "Since"> & {
  /** The workload or claim, as `Kind namespace/name`, whose tasks' problem would cover this one. */
  readonly related?: string;
};

interface Inspection {
  readonly view: WorkloadStateView;
  readonly now: number;
  /** The latest relevant event of each object, by `NAMESPACE/UID`. */
  readonly events: ReadonlyMap<string, Event>;
}

const RELEVANT_REASONS: ReadonlySet<string | undefined> = new Set([
  "ClusterIPInUse",
  "ExternalProvisioning",
  "FailedBinding",
  "FailedDelete",
  "ProvisioningFailed",
]);

/** Returns the objects' problems, grouped under the related `known` ones. Yields after each row. */
export function* listStuckObjects(
  view: WorkloadStateView,
  now: number,
  known: readonly ClusterProblem[],
): Generator<void, ClusterProblem[]> {
  if (view.resources.size === 0) return [];
  const inspection = { view, now, events: yield* indexEvents(view) };
  const causes = yield* indexCauses(view, known);
  const problems: ClusterProblem[] = [];
  const add = (object: KubeObject, { related = "", ...finding }: Finding): void => {
    const CausedBy = causes.get(related);
    const subject = describeObject(object, undefined);
    problems.push({ ...subject, ...finding, Severity: "warning", ...(CausedBy && { CausedBy }) });
  };
  for (const [, { object }] of view.resources.entries()) {
    const finding = inspect(inspection, object);
    if (finding !== undefined) add(object, finding);
    yield;
  }
  for (const definition of listDefinitions(view.resources)) {
    const conflict = definition.status?.conditions?.find(
      ({ type, status }) => type === "NamesAccepted" && status === "False",
    );
    if (conflict) add(definition, { Code: "workload-invalid", Message: conflict.message ?? "" });
  }
  return problems;
}

function* indexEvents(view: WorkloadStateView): Generator<void, Inspection["events"]> {
  const events = new Map<string, Event>();
  for (const { object: event } of iterateResources(view.resources, "Event")) {
    yield;
    const { reason, involvedObject, metadata, lastTimestamp = "" } = event;
    // Users can create events, which must not affect the objects of another namespace.
    const key = `${metadata.namespace}/${involvedObject?.uid}`;
    if (RELEVANT_REASONS.has(reason) && lastTimestamp >= (events.get(key)?.lastTimestamp ?? ""))
      events.set(key, event);
  }
  return events;
}

function findEvent({ events }: Inspection, { metadata }: KubeObject): Event | undefined {
  return events.get(`${metadata.namespace ?? metadata.name}/${metadata.uid}`);
}

/** Returns the IDs of current problems by the workloads and claims that they concern. */
function* indexCauses(
  view: WorkloadStateView,
  problems: readonly ClusterProblem[],
): Generator<void, ReadonlyMap<string, string>> {
  const causes = new Map<string, string>();
  for (const problem of problems) {
    yield;
    if (problem.Recovered === true) continue;
    const id = problem.CausedBy ?? getProblemId(problem);
    const spec = view.services.get(view.idOf("services", problem.Service) ?? "")?.spec;
    if (spec?.Owner) causes.set(`${spec.Owner.Kind} ${spec.Namespace}/${spec.Owner.Name}`, id);
    if (problem.Resource !== undefined) causes.set(problem.Resource, id);
    const task = problem.Code === "unschedulable" && view.tasks.get(problem.TaskID ?? "");
    for (const { volumeName } of task ? listPersistentVolumes(task) : [])
      causes.set(`PersistentVolumeClaim ${volumeName}`, id);
  }
  return causes;
}

function inspect(inspection: Inspection, object: AnyKubeObject): Finding | undefined {
  if (isTerminating(object)) return findStuckDeletion(inspection, object);
  const { reason, message: Message = "" } = findEvent(inspection, object) ?? {};
  if (reason === "FailedDelete") return { Code: "deletion-stuck", Message };
  switch (object.kind) {
    case "CronJob": {
      const { view, now } = inspection;
      const blocked = findBlockedSchedule(findWaitingCronJob(view, object), now);
      const related = `Job ${object.metadata.namespace}/${object.status?.active?.[0]?.name}`;
      return blocked && { ...blocked, related };
    }
    case "HorizontalPodAutoscaler":
      return findFailingAutoscaler(inspection, object);
    case "Namespace": {
      const { namespace, name } = API_SERVICE;
      const isTaken =
        reason === "ClusterIPInUse" &&
        getResource(inspection.view.resources, "Service", namespace, name) === undefined;
      return isTaken ? { Code: "workload-invalid", Message } : undefined;
    }
    case "PersistentVolumeClaim":
      return findUnboundClaim(inspection, object);
    default:
      return undefined;
  }
}

/** Finds finalizers that nothing removes. A pod that does not stop is a problem of its service. */
function findStuckDeletion({ now }: Inspection, { metadata }: KubeObject): Finding | undefined {
  const { finalizers = [], deletionTimestamp = "" } = metadata;
  const Since = parseTime(deletionTimestamp);
  if (finalizers.length === 0 || now - Since < MAX_STOP_DELAY_MS) return undefined;
  const reason = explain("awaits-finalizers", { text: finalizers.join(", ") });
  return { Code: "deletion-stuck", ...toProblemText(reason), Since };
}

function findFailingAutoscaler(
  { now }: Inspection,
  { metadata, spec, status }: HorizontalPodAutoscaler,
): Finding | undefined {
  // A target that was scaled to zero turns its autoscaler off on purpose.
  const failed = status?.conditions?.find(
    (each) =>
      each.status === "False" &&
      each.type !== "ScalingLimited" &&
      each.reason !== "ScalingDisabled",
  );
  if (failed === undefined) return undefined;
  const Since = parseTime(failed.lastTransitionTime ?? metadata.creationTimestamp);
  const graceMs = failed.type === "ScalingActive" ? MAX_METRICS_DELAY_MS : MAX_OBJECT_WAIT_MS;
  if (now - Since < graceMs) return undefined;
  const { kind, name } = spec.scaleTargetRef;
  const related = `${kind} ${metadata.namespace}/${name}`;
  // A condition has no field for the parameters of its sentence.
  const reason = recognizeExplanation(failed.message ?? "");
  return { Code: "autoscaler-failing", ...toProblemText(reason), Since, related };
}

function findUnboundClaim(
  inspection: Inspection,
  claim: PersistentVolumeClaim,
): Finding | undefined {
  const { view, now } = inspection;
  const { namespace, name, creationTimestamp } = claim.metadata;
  const path = `${namespace}/${name}`;
  // A bound claim has no volume row while no node matches the volume's affinity.
  const isUsable = claim.status?.phase === "Bound" && view.idOf("volumes", path) !== undefined;
  if (isUsable || now - parseTime(creationTimestamp) < MAX_OBJECT_WAIT_MS) return undefined;
  const Message = findEvent(inspection, claim)?.message ?? "";
  return { Code: "claim-unbound", Message, related: `PersistentVolumeClaim ${path}` };
}
