// A controller counts the pods that match its selector. A pod that it has released or adopted runs
// in a service of its own.
import {
  type AnyKubeObject,
  type LabelSelector,
  matchesSelector,
  type Pod,
  type ReplicaSet,
  type ReplicationController,
} from "../../../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { evictTask, isTaskLive, omitStoreMetadata } from "../../plan/index.ts";
import {
  findController,
  isTerminating,
  toControllerReference,
  toObjectOwner,
  withMetadata,
  withOwners,
} from "../objects.ts";
import { canRelease, findService, resolveOwner } from "../orphans.ts";
import { isPodFinished } from "../pod-status.ts";
import { findPodTask, isControllerCreatedPod } from "../pod-tasks.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { chooseServiceName, createService } from "./workloads.ts";

/**
 * Releases a workload's pod that has left the selector, or that another owner keeps after its
 * controller's deletion. Each pass takes one step: create the pod's service, move the task to it,
 * and drop the owner. The planner then finds the old slot empty, and fills it.
 */
export function releasePod(pass: ReconcileContext, pod: Pod, task: TaskRow): void {
  if (isTerminating(pod)) return;
  const own = findService(pass, pod);
  if (own?.id === task.serviceId) return followFormerController(pass, pod, own);
  if (!canRelease(task)) return;
  if (own !== undefined) {
    if (findController(pod)?.kind === "ReplicaSet") recordLoss(pass, task);
    const put = { ...omitStoreMetadata(task), serviceId: own.id, specIndex: own.specIndex };
    return pass.write({ table: "tasks", seen: task.modifyIndex, put });
  }
  const reference = findController(pod);
  if (reference === undefined || !mustRelease(pass, pod, task)) return;
  createService(pass, {
    Name: chooseServiceName(pass, pod),
    Labels: {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(pod),
    ReleasedBy: { Kind: reference.kind, Name: reference.name, Uid: reference.uid },
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: task.spec,
    EndpointSpec: { Mode: "dnsrr", Ports: task.ports },
  });
}

/** Leaves an evicted task in a released one's slot, which tells the planner the lost revision. */
function recordLoss(pass: ReconcileContext, task: TaskRow): void {
  const { volumes: _volumes, ...evicted } = omitStoreMetadata(evictTask(task, pass.now));
  const status = { ...task.status, state: "new" } as const;
  const put = { ...evicted, id: generateSwarmId(pass.random), nodeId: "", networks: [], status };
  pass.write({ table: "tasks", seen: 0, put });
}

function mustRelease(pass: ReconcileContext, pod: Pod, task: TaskRow): boolean {
  const { labels, ownerReferences = [] } = pod.metadata;
  const controller = resolveOwner(pass, findController(pod));
  if (controller === undefined || isTerminating(controller)) return ownerReferences.length > 1;
  // If a webhook has changed the labels, each replacement would be released as well.
  const selector = getPodSelector(controller);
  return !matchesSelector(selector, labels) && matchesSelector(selector, task.spec.Labels);
}

/** Drops a released pod's controller. A pod that matches it again is surplus, and is deleted. */
function followFormerController(pass: ReconcileContext, pod: Pod, { spec }: ServiceRow): void {
  const { Kind: kind = "", Name: name = "", Uid: uid = "" } = spec.ReleasedBy ?? {};
  const controller = resolveOwner(pass, { kind, name, uid });
  const selector =
    controller && !isTerminating(controller) ? getPodSelector(controller) : undefined;
  if (matchesSelector(selector, pod.metadata.labels)) pass.delete(pod);
  else pass.put(withoutOwner(pod, uid));
}

/**
 * Lets matching standalone pods stand in for the replicas that a controller has not started yet.
 * Returns the number of adopted pods, and their live tasks.
 */
export function* adoptPods(
  pass: ReconcileContext,
  set: ReplicaSet | ReplicationController,
): Steps<{ readonly count: number; readonly tasks: readonly TaskRow[] }> {
  const isAdoptable = (pod: Pod): boolean =>
    !isControllerCreatedPod(pod) && !isTerminating(pod) && !isPodFinished(pod);
  const selector = getPodSelector(set);
  const adopted: Pod[] = [];
  for (const pod of (yield* pass.listControlled("Pod", set)).filter(isAdoptable)) {
    if (!matchesSelector(selector, pod.metadata.labels))
      pass.put(withoutOwner(pod, set.metadata.uid));
    else if (adopted.length < set.spec.replicas) adopted.push(pod);
    else pass.delete(pod);
    yield;
  }
  const started = findService(pass, set)?.spec.Mode.Replicated?.Replicas ?? 0;
  const missing = set.spec.replicas - started - adopted.length;
  const matching = missing > 0 ? yield* pass.select("Pod", selector) : [];
  const free = matching.filter((pod) => isAdoptable(pod) && findController(pod) === undefined);
  for (const pod of free.slice(0, missing)) {
    const ownerReferences = [...(pod.metadata.ownerReferences ?? []), toControllerReference(set)];
    pass.put(withMetadata(pod, { ownerReferences }));
    adopted.push(pod);
    yield;
  }
  const tasks = adopted.flatMap((pod) => findPodTask(pass, pod) ?? []);
  return { count: adopted.length, tasks: tasks.filter(isTaskLive) };
}

function getPodSelector(controller: AnyKubeObject): LabelSelector | undefined {
  switch (controller.kind) {
    case "ReplicationController":
      return { matchLabels: controller.spec.selector };
    case "DaemonSet":
    case "Job":
    case "ReplicaSet":
      return controller.spec.selector;
    default:
      return undefined;
  }
}

function withoutOwner(pod: Pod, uid: string): Pod {
  const others = pod.metadata.ownerReferences?.filter((each) => each.uid !== uid);
  return withOwners(pod, others);
}
