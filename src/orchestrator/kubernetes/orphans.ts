import type { ServiceRow } from "../../model/index.ts";
import { isResourceKind, type KubeObject, type Pod } from "../../model/kubernetes/index.ts";
import { findController, isTerminating } from "./objects.ts";
import { findPodTask } from "./pod-tasks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/**
 * Removes each service whose owning workload was deleted, unless the service still runs orphaned
 * pods.
 */
export function removeUnusedServices(pass: ReconcileContext): void {
  for (const service of pass.listOwned("services")) {
    const isOrphaning = findOwner(pass, service)?.metadata.finalizers?.includes("orphan") === true;
    if (hasActiveOwner(pass, service) || isOrphaning) continue;
    if (listPods(pass, service).some((pod) => findController(pod) === undefined)) continue;
    pass.write({ table: "services", seen: service.modifyIndex, delete: service.id });
  }
}

/**
 * Finds an ownerless service that still runs this workload's pods. Such a service remains after a
 * deletion with the orphan policy, and adopting it keeps the pods running.
 */
export function findOrphanedService(
  pass: ReconcileContext,
  workload: KubeObject,
): ServiceRow | undefined {
  if (workload.kind === "Job" || workload.kind === "Pod") return undefined;
  return pass.listOwned("services").find((service) => {
    if (hasActiveOwner(pass, service)) return false;
    const { Kind, Name } = service.spec.Owner ?? {};
    const isSuccessor = Kind === workload.kind && Name === workload.metadata.name;
    return listPods(pass, service).some((pod) =>
      findController(pod) === undefined ? isSuccessor : isControlledBy(pass, pod, workload),
    );
  });
}

/** Reports whether an object is a ReplicaSet whose pods run in the service of its Deployment. */
export function isDeploymentRevision(object: KubeObject): boolean {
  return object.kind === "ReplicaSet" && findController(object)?.kind === "Deployment";
}

/** Reports whether a workload controls a pod, directly or through a ReplicaSet. */
function isControlledBy(pass: ReconcileContext, pod: Pod, { metadata }: KubeObject): boolean {
  const controller = findController(pod);
  const set =
    controller?.kind === "ReplicaSet" ? pass.get("ReplicaSet", controller.name) : undefined;
  return [controller, set && findController(set)].some((each) => each?.uid === metadata.uid);
}

function findOwner(pass: ReconcileContext, { spec }: ServiceRow): KubeObject | undefined {
  const { Kind: kind = "", Name: name = "", Uid: uid } = spec.Owner ?? {};
  const owner = isResourceKind(kind) ? pass.get(kind, name) : undefined;
  return owner?.metadata.uid === uid ? owner : undefined;
}

function hasActiveOwner(pass: ReconcileContext, service: ServiceRow): boolean {
  const owner = findOwner(pass, service);
  return owner !== undefined && !isTerminating(owner) && !isDeploymentRevision(owner);
}

/** Lists a service's pods that are not terminating. */
function listPods(pass: ReconcileContext, { id }: ServiceRow): readonly Pod[] {
  return pass
    .list("Pod")
    .filter((pod) => !isTerminating(pod) && findPodTask(pass, pod)?.serviceId === id);
}
