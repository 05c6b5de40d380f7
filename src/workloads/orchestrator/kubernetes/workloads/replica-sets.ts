import {
  type Condition,
  type Container,
  listContainers,
  type PodTemplateSpec,
  type ReplicaSet,
  type ReplicaStatus,
  type ReplicationController,
} from "../../../../model/kubernetes/index.ts";
import { getTaskLabels, type TaskRow } from "../../../../model/workload/index.ts";
import { mergeConditions, omitZeroCounters } from "../objects.ts";
import { getTaskImage } from "../pod-tasks.ts";
import { countPods, syncPods } from "../pods.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { buildUpdateConfig } from "../translate/update.ts";
import { adoptPods } from "./pod-owners.ts";
import { getTemplateRevision } from "./template-revision.ts";
import { syncService } from "./workloads.ts";

export const POD_TEMPLATE_HASH_LABEL = "pod-template-hash";

/** Runs a ReplicaSet or ReplicationController. A new template applies only to new pods. */
export function* reconcileReplicaSet(
  pass: ReconcileContext,
  set: ReplicaSet | ReplicationController,
): Steps {
  const { template, replicas } = set.spec;
  const adopted = yield* adoptPods(pass, set);
  const tasks = yield* syncService(pass, {
    object: set,
    pod: {
      template,
      revision: getTemplateRevision(omitHashLabel(template)),
      instance: { Prefix: set.metadata.name, Suffix: "id" },
    },
    replace: "always",
    service: {
      Mode: { Replicated: { Replicas: replicas - adopted.count } },
      UpdateConfig: buildUpdateConfig(set.spec, { Manual: true, Order: "start-first" }),
    },
  });
  const live = yield* syncPods(pass, tasks, (task) => ({
    controller: set,
    template: withTaskImages(template, task),
  }));
  const counted = [...live, ...adopted.tasks];
  pass.put({ ...set, status: buildReplicaStatus(pass, set, counted, listReplicaFailures(pass)) });
}

/** Returns the template with the images of a task, whose own template may not be stored. */
export function withTaskImages(template: PodTemplateSpec, task: TaskRow): PodTemplateSpec {
  const { spec } = template;
  if (listContainers(spec).every((each) => each.image === getTaskImage(task, each)))
    return template;
  const restore = (each: Container): Container => ({ ...each, image: getTaskImage(task, each) });
  const containers = spec.containers.map(restore);
  const initContainers = spec.initContainers?.map(restore);
  return { ...template, spec: { ...spec, containers, ...(initContainers && { initContainers }) } };
}

/** Returns the `ReplicaFailure` condition if `syncService` found the pods refused in this pass. */
export function listReplicaFailures({
  creationFailure: message,
}: ReconcileContext): readonly Condition[] {
  if (message === undefined) return [];
  return [{ type: "ReplicaFailure", status: "True", reason: "FailedCreate", message }];
}

/**
 * Removes the pod template hash label. The result equals the Deployment's original template, so an
 * orphaned ReplicaSet keeps the same revision.
 */
function omitHashLabel(template: PodTemplateSpec): PodTemplateSpec {
  const { [POD_TEMPLATE_HASH_LABEL]: hash, ...labels } = template.metadata?.labels ?? {};
  return hash === undefined
    ? template
    : { ...template, metadata: { ...template.metadata, labels } };
}

export function buildReplicaStatus(
  pass: ReconcileContext,
  { metadata, spec, status }: ReplicaSet | ReplicationController,
  live: readonly TaskRow[],
  conditions: readonly Condition[],
): ReplicaStatus {
  const counts = countPods(pass, live, spec.minReadySeconds);
  const wanted = Object.entries(spec.template.metadata?.labels ?? {});
  const fullyLabeled = live.filter((task) =>
    wanted.every(([key, value]) => getTaskLabels(task)[key] === value),
  );
  return {
    observedGeneration: metadata.generation ?? 0,
    ...omitZeroCounters({ ...counts, fullyLabeledReplicas: fullyLabeled.length }),
    replicas: counts.replicas,
    ...mergeConditions(conditions, status, ["ReplicaFailure"], pass.now),
  };
}
