// Invariants about Kubernetes objects. They read the store without the controllers' indexes.
import { getResource, listResources } from "../../../../src/model/index.ts";
import {
  type BuiltInKind,
  isResourceKind,
  type KubeObject,
  type KubeObjectOfKind,
  matchesSelector,
  type Pod,
  TASK_ID_ANNOTATION,
} from "../../../../src/model/kubernetes/index.ts";
import type { TaskRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  isPodFinished,
  isPodReady,
} from "../../../../src/workloads/orchestrator/kubernetes/pod-status.ts";
import { defineCases } from "../cases.ts";
import {
  compare,
  describeTask,
  getImage,
  isLive,
  isPlaced,
  isReachable,
  isServing,
  listRows,
  readServiceRelease,
  type Violations,
} from "../workloads/rows.ts";
import { listWrites, type StoreStep } from "../workloads/store-history.ts";
import { NAMESPACES } from "./front-end.ts";
import { getPodImage, readObjectRelease, SERVICE_KINDS } from "./workloads.ts";

const countEvent = defineCases("events", ["kubernetes"]);
const countPod = defineCases("pods agree with tasks", ["kubernetes"]);

/** The tables whose rows are translated from objects. */
const DERIVED_TABLES = [
  ["configs", "ConfigMap"],
  ["secrets", "Secret"],
  ["endpoints", "Service"],
  ["routes", "Ingress"],
] as const;

/** An event announces only what has happened: a stored object, or a started container. */
export class EventRule {
  /** Every object that has been stored, as `kind name` in lower case. */
  readonly #stored = new Set<string>();
  readonly #startedTasks = new Set<string | undefined>();

  recordStart(taskId: string | undefined): void {
    this.#startedTasks.add(taskId);
  }

  *check({ before, after }: StoreStep): Violations {
    const written = listWrites(before.resources, after.resources).map(({ row }) => row.object);
    for (const { kind, metadata } of written)
      this.#stored.add(`${kind.toLowerCase()} ${metadata.name}`);
    for (const event of written) {
      if (event.kind !== "Event") continue;
      const { name = "", namespace, uid } = event.involvedObject;
      const [, created] = /^Created (\w+ \S+)$/.exec(event.message ?? "") ?? [];
      if (created !== undefined && !this.#stored.has(created))
        yield `${name} has the event "${event.message}", but that object was never stored`;
      const pod = getResource(after.resources, "Pod", namespace, name)?.object;
      if (event.reason !== "Started" || pod === undefined || pod.metadata.uid !== uid) continue;
      countEvent();
      if (!this.#startedTasks.has(getTaskId(pod)))
        yield `${name} has the event "${event.message}", but no engine started it`;
    }
  }
}

/** Checks what must hold even in a full store, once the controllers have caught up. */
export function* checkStatuses(view: WorkloadStateView): Violations {
  yield* checkPods(view);
  yield* checkCounts(view);
  yield* checkSelectors(view);
}

/** Every placed task has a Pod, and every Pod shows the image, node and readiness of its task. */
function* checkPods(view: WorkloadStateView): Violations {
  const pods = listObjects(view, "Pod").filter((pod) => !isPodFinished(pod));
  for (const pod of pods) {
    const { name, ownerReferences } = pod.metadata;
    const task = findTask(view, pod);
    // A standalone pod exists before its task, and keeps its phase on an unreachable node.
    if (ownerReferences === undefined && !isPodReady(pod) && !(task && isServing(view, task)))
      continue;
    if (task === undefined || !isLive(task)) return yield `pod ${name} has no live task`;
    countPod();
    const shown = [getPodImage(pod.spec), isPodReady(pod), isPlaced(task) && pod.spec.nodeName];
    const nodeName = isPlaced(task) && view.nodes.get(task.nodeId)?.description?.Hostname;
    yield* compare(`pod ${name}`, shown, [getImage(task.spec), isServing(view, task), nodeName]);
  }
  for (const task of listRows(view.tasks)) {
    const { Owner, Namespace = "" } = view.services.get(task.serviceId)?.spec ?? {};
    if (Owner?.FrontEnd !== "kubernetes" || !NAMESPACES.includes(Namespace)) continue;
    const needsPod = isLive(task) && isPlaced(task) && isReachable(view, task);
    if (needsPod && !pods.some((pod) => getTaskId(pod) === task.id))
      yield `${describeTask(task)} has no pod`;
  }
}

/** A workload's status counts its pods. */
function* checkCounts(view: WorkloadStateView): Violations {
  const active = listObjects(view, "Pod").filter((pod) => !isPodFinished(pod));
  const listPods = ({ metadata }: KubeObject): Pod[] =>
    active.filter((pod) => {
      const service = view.services.get(findTask(view, pod)?.serviceId ?? "");
      return service?.spec.Owner?.Uid === metadata.uid;
    });
  for (const object of SERVICE_KINDS.flatMap((kind) => listObjects(view, kind))) {
    const { metadata, status } = object;
    const pods = listPods(object);
    const isDaemonSet = status !== undefined && "numberReady" in status;
    const shownReady = isDaemonSet ? status.numberReady : (status?.readyReplicas ?? 0);
    yield* compare(`ready pods of ${metadata.name}`, shownReady, pods.filter(isPodReady).length);
    if (!isDaemonSet)
      yield* compare(`pods of ${metadata.name}`, status?.replicas ?? 0, pods.length);
  }
  for (const job of listObjects(view, "Job"))
    yield* compare(`pods of ${job.metadata.name}`, job.status?.active ?? 0, listPods(job).length);
}

/** Budgets, EndpointSlices and Endpoints show the pods that their selectors match. */
function* checkSelectors(view: WorkloadStateView): Violations {
  const select = (namespace = "", selector: Parameters<typeof matchesSelector>[0]): Pod[] =>
    listObjects(view, "Pod")
      .filter((pod) => pod.metadata.namespace === namespace && !isPodFinished(pod))
      .filter((pod) => matchesSelector(selector, pod.metadata.labels));
  for (const { metadata, spec, status } of listObjects(view, "PodDisruptionBudget")) {
    const healthy = select(metadata.namespace, spec.selector).filter(isPodReady);
    yield* compare(`budget ${metadata.name}`, status?.currentHealthy, healthy.length);
  }
  for (const { metadata, spec } of listObjects(view, "Service")) {
    if (spec.selector === undefined) continue;
    const { name, namespace, uid } = metadata;
    const pods = select(namespace, { matchLabels: spec.selector }).filter(
      ({ status }) => status?.podIP,
    );
    const slice = listObjects(view, "EndpointSlice").find(
      (each) => each.metadata.ownerReferences?.[0]?.uid === uid,
    );
    yield* compare(
      `the slice of Service ${name}`,
      slice?.endpoints?.map(({ addresses, conditions }) => [addresses[0], conditions?.ready]),
      pods.map((pod) => [pod.status?.podIP, isPodReady(pod)]),
    );
    const endpoints = getResource(view.resources, "Endpoints", namespace, name)?.object;
    yield* compare(
      `the Endpoints of Service ${name}`,
      endpoints?.subsets?.[0]?.addresses?.map(({ ip }) => ip) ?? [],
      pods.filter(isPodReady).map(({ status }) => status?.podIP),
    );
  }
}

/** Each object has exactly its translation, every deletion ends, and nothing outlives its owner. */
export function* checkTranslations(view: WorkloadStateView): Violations {
  const services = listRows(view.services);
  for (const object of SERVICE_KINDS.flatMap((kind) => listObjects(view, kind))) {
    const { name, uid, generation } = object.metadata;
    const releases = services.filter(({ spec }) => spec.Owner?.Uid === uid).map(readServiceRelease);
    yield* compare(`the services of ${name}`, releases, [readObjectRelease(object)]);
    yield* compare(`the generation of ${name}`, object.status?.observedGeneration, generation);
  }
  const objects = listRows(view.resources).map(({ object }) => object);
  const uids = new Set(objects.map(({ metadata }) => metadata.uid));
  for (const { kind, metadata } of objects) {
    const { ownerReferences = [], deletionTimestamp, name, namespace } = metadata;
    if (!NAMESPACES.includes(namespace ?? name)) continue;
    if (deletionTimestamp !== undefined) yield `${kind} ${name} is still terminating`;
    if (ownerReferences.some((owner) => !uids.has(owner.uid) && isResourceKind(owner.kind)))
      yield `${kind} ${name} outlives its owner`;
    if (namespace && getResource(view.resources, "Namespace", "", namespace) === undefined)
      yield `${kind} ${name} outlives its namespace`;
  }
  for (const { spec } of services)
    if (spec.Owner?.FrontEnd === "kubernetes" && !uids.has(spec.Owner.Uid ?? ""))
      yield `service ${spec.Name} outlives its owner`;
  for (const [table, kind] of DERIVED_TABLES) {
    const owners = [...view[table].entries()].flatMap(([, { spec }]) =>
      spec.Owner?.Kind === kind && NAMESPACES.includes(spec.Namespace ?? "") ? spec.Owner.Uid : [],
    );
    const expected = listObjects(view, kind).map(({ metadata }) => metadata.uid);
    yield* compare(`the owners of the ${table}`, owners.sort(), expected.sort());
  }
}

/** Lists the objects in the users' namespaces that are not terminating. */
function listObjects<K extends BuiltInKind>(
  view: WorkloadStateView,
  kind: K,
): KubeObjectOfKind<K>[] {
  const rows = NAMESPACES.flatMap((namespace) => listResources(view.resources, kind, namespace));
  return rows.map(({ object }) => object).filter(({ metadata }) => !metadata.deletionTimestamp);
}

function getTaskId({ metadata }: Pod): string {
  return metadata.annotations?.[TASK_ID_ANNOTATION] ?? "";
}

function findTask(view: WorkloadStateView, pod: Pod): TaskRow | undefined {
  return view.tasks.get(getTaskId(pod));
}
