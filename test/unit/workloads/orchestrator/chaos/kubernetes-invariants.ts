import assert from "node:assert/strict";
import { getResource } from "../../../../../src/model/index.ts";
import {
  isResourceKind,
  matchesSelector,
  type Pod,
  TASK_ID_ANNOTATION,
} from "../../../../../src/model/kubernetes/index.ts";
import { getInstanceName, type TaskRow } from "../../../../../src/model/workload/index.ts";
import {
  isPodFinished,
  isPodReady,
} from "../../../../../src/workloads/orchestrator/kubernetes/pod-status.ts";
import {
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../../src/workloads/orchestrator/plan/index.ts";
import type { KubeSwarm } from "../kubernetes/support.ts";

/** Asserts what must hold once the controllers have converged. Reads the store without indexes. */
export function checkConverged(swarm: KubeSwarm): void {
  checkWorkloads(swarm);
  checkSelectors(swarm);
  checkOwners(swarm);
}

const isLive = (task: TaskRow): boolean => shouldTaskRun(task) && !isTaskTerminal(task);
const isActive = (pod: Pod): boolean =>
  pod.metadata.deletionTimestamp === undefined && !isPodFinished(pod);

function checkWorkloads(swarm: KubeSwarm): void {
  const { view } = swarm;
  const services = [...view.services.entries()].map(([, row]) => row);
  for (const kind of ["Deployment", "StatefulSet", "ReplicationController", "DaemonSet"] as const) {
    for (const { metadata, status } of swarm.list(kind)) {
      if (metadata.deletionTimestamp !== undefined) continue;
      const what = `${kind} ${metadata.namespace}/${metadata.name}`;
      const [service, second] = services.filter(({ spec }) => spec.Owner?.Uid === metadata.uid);
      assert(service !== undefined && second === undefined, `${what} needs one service`);
      const pods = view
        .tasksOfService(service.id)
        .filter(isLive)
        .flatMap((task) => {
          const name = getInstanceName(task) ?? "";
          const pod = getResource(view.resources, "Pod", metadata.namespace, name)?.object;
          assert(pod !== undefined, `a task of ${what} has no pod`);
          // The previous pod with this name can remain, on an unreachable node or as an orphan.
          return pod.metadata.annotations?.[TASK_ID_ANNOTATION] === task.id ? [pod] : [];
        });
      assert.equal(status?.observedGeneration, metadata.generation, `${what} is outdated`);
      if (status === undefined || "numberReady" in status) continue;
      assert.equal(status.replicas ?? 0, pods.length, `${what} miscounts its pods`);
      const ready = pods.filter(isPodReady).length;
      assert.equal(status.readyReplicas ?? 0, ready, `${what} miscounts its ready pods`);
    }
  }
  for (const pod of swarm.list("Pod").filter(isActive)) {
    const task = view.tasks.get(pod.metadata.annotations?.[TASK_ID_ANNOTATION] ?? "");
    // A standalone pod on an unreachable node keeps its last known phase.
    const isLost = view.nodes.get(task?.nodeId ?? "")?.status.state === "down" && !isPodReady(pod);
    assert(
      task !== undefined && (isLive(task) || isLost),
      `pod ${pod.metadata.name} has no live task`,
    );
  }
}

function checkSelectors(swarm: KubeSwarm): void {
  const select = (namespace = "", selector: Parameters<typeof matchesSelector>[0]) =>
    swarm
      .list("Pod")
      .filter((pod) => pod.metadata.namespace === namespace && isActive(pod))
      .filter((pod) => matchesSelector(selector, pod.metadata.labels));
  for (const { metadata, spec, status } of swarm.list("PodDisruptionBudget")) {
    const healthy = select(metadata.namespace, spec.selector).filter(isPodReady);
    assert.equal(status?.currentHealthy, healthy.length, `budget ${metadata.name} is outdated`);
  }
  for (const { metadata, spec } of swarm.list("Service")) {
    if (metadata.deletionTimestamp !== undefined) continue;
    const slice = swarm
      .list("EndpointSlice")
      .find((each) => each.metadata.ownerReferences?.[0]?.uid === metadata.uid);
    const pods = select(metadata.namespace, { matchLabels: spec.selector ?? {} });
    assert.deepEqual(
      slice?.endpoints?.map(({ targetRef }) => targetRef?.name),
      pods.filter(({ status }) => status?.podIP).map((pod) => pod.metadata.name),
      `the slice of Service ${metadata.name} is outdated`,
    );
  }
}

function checkOwners(swarm: KubeSwarm): void {
  const { view } = swarm;
  const objects = [...view.resources.entries()].map(([, { object }]) => object);
  const uids = new Set(objects.map(({ metadata }) => metadata.uid));
  for (const { kind, metadata } of objects) {
    const { ownerReferences = [], deletionTimestamp, name, namespace } = metadata;
    const isOwned = ownerReferences.every(
      (each) => uids.has(each.uid) || !isResourceKind(each.kind),
    );
    assert(isOwned || deletionTimestamp !== undefined, `${kind} ${name} outlives its owner`);
    assert(!namespace || swarm.get("Namespace", namespace), `${kind} ${name} has no namespace`);
  }
  const derived = [
    ["configs", "ConfigMap"],
    ["secrets", "Secret"],
    ["endpoints", "Service"],
    ["routes", "Ingress"],
  ] as const;
  for (const [table, kind] of derived)
    assert.deepEqual(
      [...view[table].entries()].map(([, { spec }]) => spec.Owner?.Uid).sort(),
      swarm
        .list(kind)
        .map(({ metadata }) => metadata.uid)
        .sort(),
      `the ${table} do not match the objects`,
    );
}
