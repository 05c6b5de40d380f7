import { getResourceId } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  isResourceKind,
  type KubeObject,
  type OwnerReference,
  type Pod,
} from "../../../model/kubernetes/index.ts";
import { getInstanceName, type ServiceRow, type TaskRow } from "../../../model/workload/index.ts";
import { isTaskLive } from "../plan/index.ts";
import { findController, isTerminating } from "./objects.ts";
import { findPodTask, isPodOfTask } from "./pod-tasks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";

/** The kinds of workloads that can take over the service of a deleted workload. */
const ADOPTING_KINDS = [
  "DaemonSet",
  "Deployment",
  "ReplicaSet",
  "ReplicationController",
  "StatefulSet",
];

export function findService(pass: ReconcileContext, workload: KubeObject): ServiceRow | undefined {
  return pass
    .listOwned("services", getResourceId(workload))
    .find(({ spec }) => spec.Owner?.Uid === workload.metadata.uid);
}

export function* removeUnusedServices(pass: ReconcileContext): Steps {
  for (const { id, modifyIndex } of yield* listUnusedServices(pass))
    pass.write({ table: "services", seen: modifyIndex, delete: id });
}

/**
 * Lists the services of deleted workloads that had the reconciled object's name. Omits a service if
 * it runs orphaned pods, another workload is about to take it over, or its standalone pod is held
 * by a finalizer.
 */
export function* listUnusedServices(pass: ReconcileContext): Steps<readonly ServiceRow[]> {
  const unused: ServiceRow[] = [];
  for (const service of pass.listOwned("services")) {
    const owner = findOwner(pass, service);
    const { finalizers } = owner?.metadata ?? {};
    const isHeld =
      owner?.kind === "Pod" ? finalizers !== undefined : finalizers?.includes("orphan");
    if (hasActiveOwner(pass, service) || isHeld) continue;
    const isKept = (pod: Pod): boolean =>
      findController(pod) === undefined ||
      isAwaitingRelease(pass, pod) ||
      isAwaitingAdoption(pass, pod);
    if (!(yield* hasPod(pass, service, isKept))) unused.push(service);
  }
  return unused;
}

/**
 * Finds an ownerless service that still runs this workload's pods. Such a service remains after a
 * deletion with the orphan policy, and adopting it keeps the pods running.
 */
export function* findOrphanedService(
  pass: ReconcileContext,
  workload: KubeObject,
): Steps<ServiceRow | undefined> {
  if (!ADOPTING_KINDS.includes(workload.kind)) return undefined;
  const isOrphan = (pod: Pod): boolean => findController(pod) === undefined;
  for (const predecessor of pass.listOwned("services"))
    if (!hasActiveOwner(pass, predecessor) && (yield* hasPod(pass, predecessor, isOrphan)))
      return predecessor;
  for (const controller of [workload, ...(yield* pass.listControlled("ReplicaSet", workload))]) {
    for (const pod of yield* pass.listControlled("Pod", controller)) {
      const task = isTerminating(pod) ? undefined : findPodTask(pass, pod);
      const service = task && pass.getService(task.serviceId);
      if (service !== undefined && !hasActiveOwner(pass, service)) return service;
      yield;
    }
  }
  return undefined;
}

/** Reports whether an object is a ReplicaSet whose pods run in the service of its Deployment. */
export function isDeploymentRevision(object: KubeObject): boolean {
  const controller = object.kind === "ReplicaSet" ? findController(object) : undefined;
  // A custom kind, whose group has a dot, may also be called Deployment.
  return controller?.kind === "Deployment" && !controller.apiVersion.includes(".");
}

/** Reports whether a pod of a deleted workload has another owner, and so gets its own service. */
function isAwaitingRelease(pass: ReconcileContext, pod: Pod): boolean {
  const task = findPodTask(pass, pod);
  return (pod.metadata.ownerReferences?.length ?? 0) > 1 && task !== undefined && canRelease(task);
}

/** A StatefulSet releases no pod, because the replacement would have the same name and volumes. */
export function canRelease(task: TaskRow): boolean {
  return task.spec.Instance?.Suffix === "id" && isTaskLive(task);
}

/** Reports whether a pod belongs to a workload that has no service yet. */
function isAwaitingAdoption(pass: ReconcileContext, pod: Pod): boolean {
  const controller = resolveOwner(pass, findController(pod));
  const workload =
    controller !== undefined && isDeploymentRevision(controller)
      ? resolveOwner(pass, findController(controller))
      : controller;
  return (
    workload !== undefined &&
    ADOPTING_KINDS.includes(workload.kind) &&
    !isTerminating(workload) &&
    findService(pass, workload) === undefined
  );
}

export function resolveOwner(
  pass: ReconcileContext,
  reference: Pick<OwnerReference, "kind" | "name" | "uid"> | undefined,
): AnyKubeObject | undefined {
  if (reference === undefined || !isResourceKind(reference.kind)) return undefined;
  const owner = pass.getSpec(reference.kind, reference.name);
  return owner?.metadata.uid === reference.uid ? owner : undefined;
}

function findOwner(pass: ReconcileContext, { spec }: ServiceRow): KubeObject | undefined {
  const { Kind: kind = "", Name: name = "", Uid: uid = "" } = spec.Owner ?? {};
  return resolveOwner(pass, { kind, name, uid });
}

function hasActiveOwner(pass: ReconcileContext, service: ServiceRow): boolean {
  const owner = findOwner(pass, service);
  return owner !== undefined && !isTerminating(owner) && !isDeploymentRevision(owner);
}

/** Reports whether a service has a pod that is not terminating and that satisfies `test`. */
function* hasPod(
  pass: ReconcileContext,
  service: ServiceRow,
  test: (pod: Pod) => boolean,
): Steps<boolean> {
  for (const task of pass.listTasks(service.id)) {
    const pod = pass.getSpec("Pod", getInstanceName(task) ?? task.id);
    if (pod !== undefined && isPodOfTask(pod, task) && !isTerminating(pod) && test(pod))
      return true;
    yield;
  }
  return false;
}
