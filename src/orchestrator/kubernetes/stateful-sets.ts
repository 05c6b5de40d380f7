import { getReplicaOrdinal, type TaskRow, type TaskSpec } from "../../model/index.ts";
import type { PodTemplateSpec, StatefulSet } from "../../model/kubernetes/index.ts";
import { findDefaultStorageClassName } from "./claims.ts";
import { omitZeroCounters, toControllerReference } from "./objects.ts";
import { countPods, filterByRevision, syncPods } from "./pods.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { findTaskTemplate, REVISION_LABEL, recordRevision } from "./revisions.ts";
import { getTaskRevision, withTemplateLabels } from "./translate/task.ts";
import { buildUpdateConfig } from "./translate/update.ts";
import { getTemplateRevision, syncService } from "./workloads.ts";

/** Runs a StatefulSet as a service with stable identities, and creates the claims of its pods. */
export function reconcileStatefulSet(pass: ReconcileContext, set: StatefulSet): void {
  const { metadata, spec } = set;
  const revision = getTemplateRevision(spec.template);
  const updateRevision = `${metadata.name}-${revision}`;
  const { type, rollingUpdate } = spec.updateStrategy;
  const tasks = syncService(pass, {
    object: set,
    pod: {
      template: withTemplateLabels(buildTemplate(set, spec.template, ""), {
        [REVISION_LABEL]: updateRevision,
      }),
      revision,
      instance: { Prefix: metadata.name, Suffix: "ordinal" },
    },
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
  const live = syncPods(pass, tasks, (task) => {
    const ordinal = getReplicaOrdinal(task);
    const labels = {
      "statefulset.kubernetes.io/pod-name": `${metadata.name}-${ordinal}`,
      "apps.kubernetes.io/pod-index": String(ordinal),
    };
    const template = buildTemplate(set, findTaskTemplate(pass, set, task), `-${ordinal}`);
    return { controller: set, template: withTemplateLabels(template, labels) };
  });
  syncClaims(pass, set, live);
  recordRevision(pass, set, live);

  const counts = countPods(pass, live, spec.minReadySeconds);
  const outdated = live.find((task) => getTaskRevision(task.spec) !== revision);
  const isRolledOut = outdated === undefined && counts.readyReplicas >= spec.replicas;
  const currentRevision = isRolledOut
    ? updateRevision
    : (set.status?.currentRevision ?? updateRevision);
  const status = {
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
  const all = [
    ...claims,
    ...volumes.filter(({ name }) => !claims.some((claim) => claim.name === name)),
  ];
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
  const names = (spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name);
  const volumes = task.Volumes?.map((volume) =>
    volume.Persistent !== undefined && names.includes(volume.Name)
      ? { ...volume, Persistent: { ...volume.Persistent, PerSlot: true } }
      : volume,
  );
  return { ...task, ...(volumes && { Volumes: volumes }) };
}

/**
 * Creates the volume claims of a StatefulSet's live pods, and applies the retention policy to
 * claims that have no live pod.
 */
function syncClaims(pass: ReconcileContext, set: StatefulSet, live: readonly TaskRow[]): void {
  const { metadata, spec } = set;
  const { whenDeleted, whenScaled } = spec.persistentVolumeClaimRetentionPolicy;
  for (const template of spec.volumeClaimTemplates ?? []) {
    const prefix = `${template.metadata.name}-${metadata.name}-`;
    for (const name of live.map((task) => prefix + getReplicaOrdinal(task))) {
      if (pass.get("PersistentVolumeClaim", name) !== undefined) continue;
      const storageClassName = template.spec.storageClassName ?? findDefaultStorageClassName(pass);
      const header = pass.getOrCreate("PersistentVolumeClaim", name, {
        ...(template.metadata.annotations && { annotations: template.metadata.annotations }),
        labels: { ...template.metadata.labels, ...spec.selector.matchLabels },
        ...(whenDeleted === "Delete" && { ownerReferences: [toControllerReference(set)] }),
      });
      pass.put({
        ...header,
        spec: { ...template.spec, ...(storageClassName !== undefined && { storageClassName }) },
      });
    }
    if (whenScaled !== "Delete") continue;
    for (const claim of pass.list("PersistentVolumeClaim")) {
      const { name } = claim.metadata;
      const ordinal = name.startsWith(prefix) ? name.slice(prefix.length) : "";
      if (/^\d+$/.test(ordinal) && Number(ordinal) >= spec.replicas) pass.delete(claim);
    }
  }
}
