import { deriveUid } from "../../../lib/platform/index.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  type Container,
  listUnmetGates,
  type Pod,
  TASK_ID_ANNOTATION,
} from "../../../model/kubernetes/index.ts";
import {
  getInstanceName,
  listContainers,
  type TaskGate,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/** Returns the task that runs a pod. */
export function findPodTask(pass: ReconcileContext, pod: Pod): TaskRow | undefined {
  const task = pass.getTask(getOwnEntry(pod.metadata.annotations, TASK_ID_ANNOTATION) ?? "");
  return task !== undefined && isPodOfTask(pod, task) ? task : undefined;
}

/**
 * Reports whether a task runs a pod. Users can edit the pod's task ID annotation, so the task's
 * namespace and instance name must also match the pod.
 */
export function isPodOfTask({ metadata }: Pod, task: TaskRow): boolean {
  return (
    getOwnEntry(metadata.annotations, TASK_ID_ANNOTATION) === task.id &&
    task.spec.Namespace === metadata.namespace &&
    getInstanceName(task) === metadata.name
  );
}

/** Returns the image that a task runs in a container, which can differ from the Pod's spec. */
export function getTaskImage({ spec }: TaskRow, { name, image }: Container): string {
  return listContainers(spec).find(({ Name }) => Name === name)?.Image ?? image;
}

/** Returns the gates that a pod, or a new pod of a template, asks for. */
export function listPodGates(pod: Pick<Pod, "spec" | "status">): readonly TaskGate[] {
  const gates: TaskGate[] = pod.spec.schedulingGates?.length ? ["scheduling"] : [];
  return listUnmetGates(pod).length > 0 ? [...gates, "readiness"] : gates;
}

const derivedCache = new WeakMap<object, boolean>();

/** Reports whether a controller created the pod for a task, as opposed to a user creating it. */
export function isControllerCreatedPod({ metadata }: Pod): boolean {
  const isDerived =
    derivedCache.get(metadata) ??
    metadata.uid === deriveUid(getOwnEntry(metadata.annotations, TASK_ID_ANNOTATION) ?? "");
  derivedCache.set(metadata, isDerived);
  return isDerived;
}
