import type { PodTemplateSpec, StatefulSet } from "../../../../model/kubernetes/index.ts";
import { getReplicaOrdinal, type TaskSpec } from "../../../../model/workload/index.ts";
import { isTaskLive } from "../../plan/index.ts";
import { isNamespaceTerminating } from "../garbage.ts";
import { isTerminating, omitZeroCounters, toControllerReference } from "../objects.ts";
import { findPodTask } from "../pod-tasks.ts";
import { countPods, filterByRevision, syncPods } from "../pods.ts";
import { admitCreation } from "../quotas/resource-quotas.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { findStatefulSet } from "../storage/claim-retention.ts";
import { findDefaultStorageClassName } from "../storage/claims.ts";
import { withTemplateLabels } from "../translate/task.ts";
import { buildUpdateConfig } from "../translate/update.ts";
import { findTaskTemplate, isRevisionStored, REVISION_LABEL, recordRevision } from "./revisions.ts";
import { getTaskRevision, getTemplateRevision } from "./template-revision.ts";
import { syncService } from "./workloads.ts";

/** Runs a StatefulSet as a service with stable identities. */
export function* reconcileStatefulSet(pass: ReconcileContext, set: StatefulSet): Steps {
  const { metadata, spec } = set;
  const revision = getTemplateRevision(spec.template);
  const updateRevision = `${metadata.name}-${revision}`;
  const { type, rollingUpdate } = spec.updateStrategy;
  const tasks = yield* syncService(pass, {
    object: set,
    pod: {
      template: withTemplateLabels(buildTemplate(set, spec.template, ""), {
        [REVISION_LABEL]: updateRevision,
      }),
      revision,
      instance: { Prefix: metadata.name, Suffix: "ordinal" },
    },
    findOldTemplate: (task) =>
      withTemplateLabels(buildTemplate(set, findTaskTemplate(pass, set, task), ""), {
        [REVISION_LABEL]: `${metadata.name}-${getTaskRevision(task.spec)}`,
      }),
    replace: "always",
    awaitsRevision: !isRevisionStored(pass, set),
    service: {
      Mode: { Replicated: { Replicas: spec.replicas } },
      Identity: spec.podManagementPolicy === "Parallel" ? "parallel" : "ordered",
      UpdateConfig: buildUpdateConfig(
        spec,
        type === "OnDelete" ? { Manual: true } : { Partition: rollingUpdate?.partition ?? 0 },
      ),
    },
    adjust: (task) => withClaimsPerSlot(task, set),
  });
  const live = yield* syncPods(pass, tasks, (task) => {
    const ordinal = getReplicaOrdinal(task);
    const labels = {
      "statefulset.kubernetes.io/pod-name": `${metadata.name}-${ordinal}`,
      "apps.kubernetes.io/pod-index": String(ordinal),
    };
    const template = buildTemplate(set, findTaskTemplate(pass, set, task), `-${ordinal}`);
    return { controller: set, template: withTemplateLabels(template, labels) };
  });
  yield* recordRevision(pass, set, live);

  const counts = countPods(pass, live, spec.minReadySeconds);
  const outdated = live.find((task) => getTaskRevision(task.spec) !== revision);
  const isRolledOut = outdated === undefined && counts.readyReplicas >= spec.replicas;
  const currentRevision = isRolledOut
    ? updateRevision
    : (set.status?.currentRevision ?? updateRevision);
  const status = {
    ...(set.status?.conditions && { conditions: set.status.conditions }),
    observedGeneration: metadata.generation ?? 0,
    ...omitZeroCounters({
      readyReplicas: counts.readyReplicas,
      updatedReplicas: filterByRevision(live, revision).length,
      currentReplicas: live.filter((task) => task.spec.Labels?.[REVISION_LABEL] === currentRevision)
        .length,
    }),
    replicas: counts.replicas,
    availableReplicas: counts.availableReplicas,
    currentRevision,
    updateRevision,
  };
  pass.put({ ...set, status });
}

/**
 * Returns the pod template with the StatefulSet's subdomain set and a volume added for each volume
 * claim template.
 */
function buildTemplate(
  { metadata, spec }: StatefulSet,
  template: PodTemplateSpec,
  claimSuffix: string,
): PodTemplateSpec {
  const claims = (spec.volumeClaimTemplates ?? []).map(({ metadata: { name } }) => ({
    name,
    persistentVolumeClaim: { claimName: `${name}-${metadata.name}${claimSuffix}` },
  }));
  const { hostname: _ignored, volumes = [], ...pod } = template.spec;
  const claimed = new Set(claims.map(({ name }) => name));
  const all = [...claims, ...volumes.filter(({ name }) => !claimed.has(name))];
  return {
    ...template,
    spec: {
      ...pod,
      ...(all.length > 0 && { volumes: all }),
      ...(spec.serviceName && { subdomain: spec.serviceName }),
    },
  };
}

function withClaimsPerSlot(task: TaskSpec, { spec }: StatefulSet): TaskSpec {
  const names = new Set(spec.volumeClaimTemplates?.map(({ metadata }) => metadata.name));
  const volumes = task.Volumes?.map((volume) =>
    volume.Persistent !== undefined && names.has(volume.Name)
      ? { ...volume, Persistent: { ...volume.Persistent, PerSlot: true } }
      : volume,
  );
  return { ...task, ...(volumes && { Volumes: volumes }) };
}

/**
 * Creates the missing claims of a StatefulSet's live pod. This is part of the pod's pass, so that a
 * change to one claim does not read the claims of all replicas.
 */
export function* createPodClaims(pass: ReconcileContext): Steps {
  const pod = pass.get("Pod", pass.name);
  const task = pod && findPodTask(pass, pod);
  if (pod === undefined || isTerminating(pod) || task === undefined || !isTaskLive(task)) return;
  const set = findStatefulSet(pass, pod);
  if (set === undefined || isTerminating(set) || isNamespaceTerminating(pass)) return;
  const { volumeClaimTemplates: templates = [], selector, replicas } = set.spec;
  const { whenDeleted, whenScaled } = set.spec.persistentVolumeClaimRetentionPolicy;
  const ordinal = getReplicaOrdinal(task);
  if (whenScaled === "Delete" && ordinal >= replicas) return;
  for (const { metadata, spec } of templates) {
    yield;
    const name = `${metadata.name}-${set.metadata.name}-${ordinal}`;
    if (pass.get("PersistentVolumeClaim", name) !== undefined) continue;
    if (pass.deferIfFull(templates.length)) return;
    const storageClassName = spec.storageClassName ?? findDefaultStorageClassName(pass);
    const header = pass.buildHeader("PersistentVolumeClaim", name, {
      ...(metadata.annotations && { annotations: metadata.annotations }),
      labels: { ...metadata.labels, ...selector.matchLabels },
      ...(whenDeleted === "Delete" && { ownerReferences: [toControllerReference(set)] }),
    });
    const claim = {
      ...header,
      spec: { ...spec, ...(storageClassName !== undefined && { storageClassName }) },
    };
    if (yield* admitCreation(pass, set, claim)) pass.put(claim);
  }
}
