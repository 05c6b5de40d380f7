import { deriveUid } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { getDelayEnd } from "../../../lib/util/wall-time.ts";
import {
  API_ACCESS_VOLUME_NAME,
  type KubeObject,
  listContainers,
  type Pod,
  type PodSpec,
  type PodTemplateSpec,
  TASK_ID_ANNOTATION,
  withApiAccess,
} from "../../../model/kubernetes/index.ts";
import { getSchemaForKind, normalizeObject } from "../../../model/kubernetes/schema/index.ts";
import {
  getInstanceName,
  getOrdinalHostname,
  getTaskReadyTime,
  isTaskNodeUnreachable,
  type TaskRow,
} from "../../../model/workload/index.ts";
import {
  awaitsAdmission,
  evictTask,
  isTaskLive,
  isTaskTerminal,
  needsScheduling,
  shouldTaskRun,
} from "../plan/index.ts";
import { findAdmittedTemplate } from "./admitted-templates.ts";
import { recordCreationFailure } from "./events.ts";
import { PROPAGATION_FINALIZERS } from "./garbage.ts";
import {
  findController,
  hashValue,
  isTerminating,
  toControllerReference,
  withAnnotation,
  withDefaultTolerations,
  withMetadata,
} from "./objects.ts";
import { findService } from "./orphans.ts";
import { recordPodEvents, recordProbeFailures } from "./pod-events.ts";
import { buildPodStatus, isPodFinished, isPodStatusCurrent } from "./pod-status.ts";
import { findPodTask, isControllerCreatedPod, isPodOfTask } from "./pod-tasks.ts";
import { admitCreation } from "./quotas/resource-quotas.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { reportMissingToken } from "./service-accounts.ts";
import type { Steps } from "./steps.ts";
import {
  isForced,
  putTask,
  stopForDeletion,
  syncTaskMetadata,
  withDeletionGrace,
} from "./task-edits.ts";
import { releasePod } from "./workloads/pod-owners.ts";
import { getTaskRevision } from "./workloads/template-revision.ts";
import { syncService } from "./workloads/workloads.ts";

/** The owner and contents of the Pod object for a task. */
export interface PodOwnerAndTemplate {
  readonly controller: KubeObject;
  readonly template: PodTemplateSpec;
}

/** Numbers of pods that are neither terminating nor finished. */
export interface PodCounts {
  readonly replicas: number;
  readonly readyReplicas: number;
  readonly availableReplicas: number;
}

/** Updates a Pod from its task, runs a standalone Pod, and removes a deleted Pod. */
export function* reconcilePod(pass: ReconcileContext, pod: Pod): Steps {
  const task = findPodTask(pass, pod);
  if (task !== undefined && isOnRemovedNode(pass, task)) return deleteStrandedPod(pass, pod, task);
  if (isControllerCreatedPod(pod)) reconcileDerivedPod(pass, pod);
  else yield* reconcileStandalonePod(pass, pod);
}

/** Creates the missing Pod objects for a workload's tasks, and returns the tasks that are live. */
export function* syncPods(
  pass: ReconcileContext,
  tasks: readonly TaskRow[],
  getOrigin: (task: TaskRow) => PodOwnerAndTemplate,
): Steps<readonly TaskRow[]> {
  const live: TaskRow[] = [];
  const refusedRevisions = new Set<number>();
  for (const task of tasks) {
    yield;
    if (awaitsAdmission(task)) continue;
    const name = getInstanceName(task) ?? task.id;
    let pod = pass.getSpec("Pod", name);
    if (!isTaskLive(task) && !isFinishedJobTask(task)) {
      // A pod that the workload's status no longer counts must already be terminating.
      if (pod !== undefined && isRunBy(pod, task) && !pass.deferIfFull(tasks.length))
        reconcileDerivedPod(pass, pod);
      continue;
    }
    if (pod === undefined) {
      const needsRoom = task.gates?.includes("quota") && needsScheduling(task);
      if (needsRoom && refusedRevisions.has(task.specIndex)) continue;
      if (pass.deferIfFull(tasks.length)) continue;
      const origin = getOrigin(task);
      if (!canOwnPods(pass, origin.controller)) continue;
      pod = buildPod(pass, task, name, origin);
      if (needsRoom && !(yield* admitCreation(pass, origin.controller, pod))) {
        refusedRevisions.add(task.specIndex);
        continue;
      }
      pod = updatePod(pass, pod, task);
      // The quota may refuse the Pod of a pending task again, so the status must not count it yet.
      if (pass.wasOverQuota) continue;
    }
    if (!isControllerCreatedPod(pod) && !isTerminating(pod))
      recordCreationFailure(pass, getOrigin(task).controller, `pods "${name}" already exists`);
    // The previous pod with this name may still be terminating.
    if (!isRunBy(pod, task) || isDeclaredFailed(pod, task)) continue;
    // Do not wait for the pod's own pass, or the workload's status would be ahead of its pods.
    if (!isPodStatusCurrent(pass, pod, task) && !pass.deferIfFull(tasks.length))
      pod = updatePod(pass, pod, task);
    const adopter = findController(pod) === undefined ? getOrigin(task).controller : undefined;
    if (adopter !== undefined && canOwnPods(pass, adopter) && !pass.deferIfFull(tasks.length))
      pass.put(withMetadata(pod, { ownerReferences: [toControllerReference(adopter)] }));
    if (isTaskLive(task)) live.push(task);
  }
  return live;
}

/** Reports whether a client has set the phase of a running pod to `Failed`, to have it replaced. */
function isDeclaredFailed({ status }: Pod, task: TaskRow): boolean {
  return status?.phase === "Failed" && isTaskLive(task);
}

/** Reports whether a pod belongs to a task and is not terminating. */
function isRunBy(pod: Pod, task: TaskRow): boolean {
  return isPodOfTask(pod, task) && !isTerminating(pod);
}

/**
 * Reports whether pods may refer to a controller. The garbage collector would delete or orphan the
 * pods of a controller that could not be stored, or whose deletion is waiting for its pods.
 */
function canOwnPods(pass: ReconcileContext, controller: KubeObject): boolean {
  const { finalizers = [] } = controller.metadata;
  const isWaiting =
    isTerminating(controller) && finalizers.some((name) => PROPAGATION_FINALIZERS.includes(name));
  return !isWaiting && pass.isStored(controller);
}

export function countPods(
  pass: ReconcileContext,
  tasks: readonly TaskRow[],
  minReadySeconds = 0,
): PodCounts {
  const availableAt = tasks.flatMap((task) => {
    const since = isTaskNodeUnreachable(task, pass.getNode(task.nodeId))
      ? undefined
      : getTaskReadyTime(task);
    if (since === undefined) return [];
    return minReadySeconds === 0 ? 0 : getDelayEnd(since, minReadySeconds * 1000, pass.now);
  });
  const pending = availableAt.filter((time) => time > pass.now);
  for (const time of pending) pass.scheduleAt(time);
  return {
    replicas: tasks.length,
    readyReplicas: availableAt.length,
    availableReplicas: availableAt.length - pending.length,
  };
}

export function filterByRevision(tasks: readonly TaskRow[], revision: string): readonly TaskRow[] {
  return tasks.filter(({ spec }) => getTaskRevision(spec) === revision);
}

/**
 * Reports whether this is a finished job task that has not been deleted. Its pod is retained so
 * that the logs stay readable.
 */
function isFinishedJobTask({ jobIteration, status, desiredState, reason }: TaskRow): boolean {
  const isDeleted =
    desiredState === "remove" || (desiredState === "shutdown" && reason?.by === "user");
  return (
    jobIteration !== undefined &&
    ["complete", "failed", "rejected"].includes(status.state) &&
    !isDeleted
  );
}

function buildPod(
  pass: ReconcileContext,
  task: TaskRow,
  name: string,
  { controller, template: original }: PodOwnerAndTemplate,
): Pod {
  const template = findAdmittedTemplate(task.spec) ?? original;
  const hostname = task.spec.Instance?.Suffix === "ordinal" ? name : getOrdinalHostname(task);
  const hasToken = task.spec.Volumes?.some(({ Name }) => Name === API_ACCESS_VOLUME_NAME);
  const defaulted = applyPodDefaults(hasToken ? withTokenMount(template.spec) : template.spec);
  const spec = { ...defaulted, ...(hostname && { hostname }) };
  const header = pass.buildHeader("Pod", name, {
    uid: deriveUid(task.id),
    generateName: `${task.spec.Instance?.Prefix}-`,
    generation: 1,
    labels: { ...template.metadata?.labels, ...task.spec.Labels },
    annotations: { ...template.metadata?.annotations, [TASK_ID_ANNOTATION]: task.id },
    ownerReferences: [toControllerReference(controller)],
  });
  return { ...header, spec };
}

/**
 * Applies Pod defaults to a template's pod spec. Otherwise the API would apply the defaults on the
 * pod's first edit, and then reject the edit for changing the spec.
 */
const applyPodDefaults = memoizeByObject(
  (spec: PodSpec): PodSpec =>
    normalizeObject({ spec: withDefaultTolerations(spec) }, getSchemaForKind("v1", "Pod"))[
      "spec"
    ] as PodSpec,
);

const withTokenMount = memoizeByObject((spec: PodSpec): PodSpec => withApiAccess(spec, undefined));

function updatePod(pass: ReconcileContext, pod: Pod, task: TaskRow | undefined): Pod {
  const nodeName = pass.getNodeName(task?.nodeId ?? "");
  const isPlaced = nodeName === undefined || nodeName === pod.spec.nodeName;
  const spec = isPlaced ? pod.spec : { ...pod.spec, nodeName };
  const updated = { ...pod, spec, status: buildPodStatus(pass, pod, task) };
  recordPodEvents(pass, pod, updated);
  pass.put(updated);
  if (task !== undefined && isTaskLive(task) && !isTerminating(pod)) {
    recordProbeFailures(pass, pod, task);
    syncTaskMetadata(pass, pod, task);
    reportMissingToken(pass, pod, task);
  }
  return updated;
}

/** Reports whether a task will never report its end, because its node was removed. */
function isOnRemovedNode(pass: ReconcileContext, task: TaskRow): boolean {
  return !isTaskTerminal(task) && task.nodeId !== "" && pass.getNode(task.nodeId) === undefined;
}

/** Deletes a pod of a removed node, and its task once the planner has given up on it. */
function deleteStrandedPod(pass: ReconcileContext, pod: Pod, task: TaskRow): void {
  if (!isTerminating(pod)) pass.delete(pod);
  else if (!shouldTaskRun(task))
    pass.write({ table: "tasks", seen: task.modifyIndex, delete: task.id });
}

function reconcileDerivedPod(pass: ReconcileContext, stored: Pod): void {
  const task = findPodTask(pass, stored);
  if (task !== undefined && isDeclaredFailed(stored, task) && !isTerminating(stored))
    return pass.delete(stored);
  const pod = task === undefined ? stored : updatePod(pass, stored, task);
  if (!isTerminating(pod)) {
    if (task === undefined || !(isTaskLive(task) || isFinishedJobTask(task))) pass.delete(pod);
    else releasePod(pass, pod, task);
    return;
  }
  if (task !== undefined) stopTask(pass, pod, task);
  removeIfStopped(pass, pod, task);
}

function stopTask(pass: ReconcileContext, pod: Pod, task: TaskRow): void {
  const seen = task.modifyIndex;
  // By forcing the deletion, the user asserts that the pod no longer runs on the unreachable node.
  if (isForced(pod) && isTaskNodeUnreachable(task, pass.getNode(task.nodeId)))
    pass.write({ table: "tasks", seen, delete: task.id });
  else {
    const evicted = isTaskLive(task) || isFinishedJobTask(task) ? evictTask(task, pass.now) : task;
    putTask(pass, task, withDeletionGrace(evicted, pod));
  }
}

/**
 * Removes a terminating pod once the store shows both that its task was told to stop and that the
 * task has stopped.
 */
function removeIfStopped(pass: ReconcileContext, pod: Pod, task: TaskRow | undefined): void {
  if (task !== undefined && (isTaskLive(task) || isFinishedJobTask(task))) return;
  const isStopped =
    task === undefined ||
    isTaskTerminal(task) ||
    task.nodeId === "" ||
    (isForced(pod) && withDeletionGrace(task, pod) === task);
  if (isStopped && pod.metadata.finalizers === undefined) pass.remove(pod);
}

/**
 * Runs a standalone pod, which has no controller, as a service with a single task. The task is
 * never replaced.
 */
function* reconcileStandalonePod(pass: ReconcileContext, pod: Pod): Steps {
  if (isTerminating(pod)) return stopStandalonePod(pass, pod);
  if (isPodFinished(pod)) return;
  // Derive the revision from the images, because they are the only mutable pod fields that require
  // new containers.
  const revision = hashValue(listContainers(pod.spec).map(({ image }) => image));
  const tasks = yield* syncService(pass, {
    object: pod,
    pod: {
      template: pod,
      revision,
      instance: { Prefix: pod.metadata.name, Suffix: "none" },
      uid: pod.metadata.uid,
    },
    service: {
      Mode: { Replicated: { Replicas: 1 } },
      UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first", Recreate: true },
    },
    replace: "never",
  });
  const [task] = filterByRevision(tasks, revision).toSorted(
    (a, b) => b.createIndex - a.createIndex,
  );
  const annotated = task === undefined ? pod : withAnnotation(pod, TASK_ID_ANNOTATION, task.id);
  updatePod(pass, annotated, task);
}

/**
 * Stops a deleted standalone pod. Normally the removal of its service does that. The service of a
 * pod with finalizers remains, so that the pod can report how its task ended.
 */
function stopStandalonePod(pass: ReconcileContext, stored: Pod): void {
  const task = findPodTask(pass, stored);
  const pod = task === undefined || isPodFinished(stored) ? stored : updatePod(pass, stored, task);
  if (task !== undefined) putTask(pass, task, stopForDeletion(task, pod, pass.now));
  if (findService(pass, pod) === undefined) removeIfStopped(pass, pod, task);
}
