import { getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  type Condition,
  type Deployment,
  formatTime,
  type KubeObject,
  parseTime,
  type ReplicaSet,
} from "../../../../model/kubernetes/index.ts";
import type { TaskRow } from "../../../../model/workload/index.ts";
import { deleteIfAdmitted } from "../admitted-deletions.ts";
import { recordEvent, reportQuotaRefusal } from "../events.ts";
import {
  findCondition,
  isTerminating,
  mergeConditions,
  omitZeroCounters,
  toConditionStatus,
  toControllerReference,
  withAnnotation,
  withMetadata,
} from "../objects.ts";
import { findOrphanedService, findService } from "../orphans.ts";
import { countPods, filterByRevision, syncPods } from "../pods.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { withTemplateLabels } from "../translate/task.ts";
import { buildUpdateConfig, resolveSurgeAndUnavailable } from "../translate/update.ts";
import {
  buildReplicaStatus,
  listReplicaFailures,
  POD_TEMPLATE_HASH_LABEL,
  withTaskImages,
} from "./replica-sets.ts";
import { getTaskRevision, getTemplateRevision } from "./template-revision.ts";
import { syncService } from "./workloads.ts";

const REVISION_ANNOTATION = "deployment.kubernetes.io/revision";
const LAST_APPLIED_ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration";

type DeploymentStatus = NonNullable<Deployment["status"]>;

/**
 * Runs a Deployment as one service, whose planner performs the rollout. The ReplicaSets only record
 * the revisions and count their pods, for `kubectl rollout` and Helm.
 */
export function* reconcileDeployment(pass: ReconcileContext, deployment: Deployment): Steps {
  const { spec, metadata } = deployment;
  yield* adoptReplicaSets(pass, deployment);
  const history = (yield* pass.listControlled("ReplicaSet", deployment)).sort(
    (a, b) => getRevisionNumber(b) - getRevisionNumber(a),
  );
  // Recreate a deleted ReplicaSet even while paused, because the running tasks' Pods need an owner.
  const hasStarted = history.length > 0 || findService(pass, deployment) !== undefined;
  if (spec.paused === true && !hasStarted) return reportUnstarted(pass, deployment);
  const { current, replicas, observedGeneration } = selectRevision(pass, deployment, history);
  if (!pass.isStored(current)) {
    reportQuotaRefusal(pass, deployment);
    const service = findService(pass, deployment) ?? (yield* findOrphanedService(pass, deployment));
    if (service === undefined) {
      updateSet(pass, current, [], { replicas, failures: [] });
      if (pass.wasOverQuota) reportUnstarted(pass, deployment, current.metadata.name);
      return;
    }
  }
  const older = history.filter((set) => getHash(set) !== getHash(current));
  const olderByHash = new Map(older.toReversed().map((set) => [getHash(set), set]));
  const budget = resolveSurgeAndUnavailable(spec.strategy.rollingUpdate, spec.replicas, "down");
  const tasks = yield* syncService(pass, {
    object: deployment,
    pod: {
      template: current.spec.template,
      revision: getHash(current),
      instance: { Prefix: current.metadata.name, Suffix: "id" },
    },
    findOldTemplate: (task) => olderByHash.get(getTaskRevision(task.spec) ?? "")?.spec.template,
    replace: "always",
    service: {
      Mode: { Replicated: { Replicas: replicas } },
      UpdateConfig: buildUpdateConfig(
        spec,
        spec.strategy.type === "Recreate"
          ? { Recreate: true }
          : { Budget: budget, ...(spec.paused && { Paused: true }) },
      ),
    },
  });
  const live = yield* syncPods(pass, tasks, (task) => {
    const set = olderByHash.get(getTaskRevision(task.spec) ?? "") ?? current;
    return { controller: set, template: withTaskImages(set.spec.template, task) };
  });
  const failures = listReplicaFailures(pass);
  const updated = filterByRevision(live, getHash(current)).length;
  const size = Math.min(replicas, Math.max(updated, replicas - (live.length - updated)));
  updateSet(pass, current, live, { replicas: size, failures });
  for (const [age, set] of older.entries()) {
    const remaining = filterByRevision(live, getHash(set)).length;
    const isExpired = age >= spec.revisionHistoryLimit && remaining === 0;
    if (!isExpired || !deleteIfAdmitted(pass, set))
      updateSet(pass, set, live, { replicas: remaining, failures: [] });
    yield;
  }

  const number = String(getRevisionNumber(current));
  const isNewRevision = getOwnEntry(metadata.annotations, REVISION_ANNOTATION) !== number;
  if (isNewRevision) {
    const message = `Rolling out revision ${number} as replica set ${current.metadata.name}`;
    recordEvent(pass, deployment, { type: "Normal", reason: "ScalingReplicaSet", message });
  }
  const counts = countPods(pass, live, spec.minReadySeconds);
  const isCurrent = getHash(current) === getTemplateRevision(spec.template);
  const status = {
    observedGeneration,
    ...omitZeroCounters({
      ...counts,
      updatedReplicas: isCurrent ? updated : 0,
      unavailableReplicas: Math.max(spec.replicas, counts.replicas) - counts.availableReplicas,
    }),
  };
  const tolerated = spec.strategy.type === "Recreate" ? 0 : budget.MaxUnavailable;
  const conditions = [
    buildAvailability(counts.availableReplicas >= spec.replicas - tolerated),
    buildProgress(pass, deployment, status, { name: current.metadata.name, isNewRevision }),
    ...failures,
  ];
  pass.put({
    ...withAnnotation(deployment, REVISION_ANNOTATION, number),
    status: {
      ...status,
      ...mergeConditions(conditions, deployment.status, ["ReplicaFailure"], pass.now),
    },
  });
}

/**
 * Returns the revision to run and its size. A rollout waits until its ReplicaSet is stored, which
 * the quota can refuse. Without that owner, the new tasks would have no Pods, and so no traffic.
 */
function selectRevision(
  pass: ReconcileContext,
  deployment: Deployment,
  [newest]: readonly ReplicaSet[],
): {
  readonly current: ReplicaSet;
  readonly replicas: number;
  readonly observedGeneration: number;
} {
  const { spec, metadata, status } = deployment;
  const desired =
    (spec.paused === true ? newest : undefined) ?? buildCurrentSet(pass, deployment, newest);
  const isNewestRunning =
    newest !== undefined && getRevisionNumber(newest) === getRevisionNumber(deployment);
  if (!isNewestRunning || pass.isStored(desired))
    return {
      current: desired,
      replicas: spec.replicas,
      observedGeneration: metadata.generation ?? 0,
    };
  reportQuotaRefusal(pass, deployment);
  updateSet(pass, desired, [], { replicas: spec.replicas, failures: [] });
  const running = findService(pass, deployment)?.spec.Mode.Replicated?.Replicas;
  return {
    current: newest,
    replicas: Math.min(spec.replicas, running ?? newest.spec.replicas),
    observedGeneration: status?.observedGeneration ?? 0,
  };
}

/** Writes the status of a Deployment that has no ReplicaSet yet, and so no pods. */
function reportUnstarted(pass: ReconcileContext, deployment: Deployment, name = ""): void {
  const { spec, metadata } = deployment;
  const status = { observedGeneration: metadata.generation ?? 0 };
  const conditions = [
    buildAvailability(spec.replicas === 0),
    buildProgress(pass, deployment, status, { name, isNewRevision: false }),
    ...listReplicaFailures(pass),
  ];
  const merged = mergeConditions(conditions, deployment.status, ["ReplicaFailure"], pass.now);
  pass.put({ ...deployment, status: { ...status, ...merged } });
}

function* adoptReplicaSets(pass: ReconcileContext, deployment: Deployment): Steps {
  const ownerReferences = [toControllerReference(deployment)];
  for (const set of yield* pass.select("ReplicaSet", deployment.spec.selector)) {
    if (!isTerminating(set)) pass.put(withMetadata(set, { ownerReferences }));
    yield;
  }
}

function getRevisionNumber({ metadata }: KubeObject): number {
  return Number(getOwnEntry(metadata.annotations, REVISION_ANNOTATION)) || 0;
}

function getHash({ metadata }: ReplicaSet): string {
  return getOwnEntry(metadata.labels, POD_TEMPLATE_HASH_LABEL) ?? "";
}

/** Returns the ReplicaSet for the Deployment's template, numbered as the newest revision. */
function buildCurrentSet(
  pass: ReconcileContext,
  deployment: Deployment,
  newest: ReplicaSet | undefined,
): ReplicaSet {
  const { metadata, spec } = deployment;
  const hash = getTemplateRevision(spec.template);
  const template = withTemplateLabels(spec.template, { [POD_TEMPLATE_HASH_LABEL]: hash });
  const number =
    newest === undefined ? 1 : getRevisionNumber(newest) + Number(getHash(newest) !== hash);
  const { [LAST_APPLIED_ANNOTATION]: _applied, ...annotations } = metadata.annotations ?? {};
  const header = withMetadata(
    pass.getOrCreate("ReplicaSet", `${metadata.name}-${hash}`, { generation: 1 }),
    {
      labels: template.metadata?.labels ?? {},
      annotations: { ...annotations, [REVISION_ANNOTATION]: String(number) },
      ownerReferences: [toControllerReference(deployment)],
    },
  );
  const selector = {
    ...spec.selector,
    matchLabels: { ...spec.selector.matchLabels, [POD_TEMPLATE_HASH_LABEL]: hash },
  };
  const { replicas, minReadySeconds } = spec;
  return {
    ...header,
    spec: { replicas, selector, template, ...(minReadySeconds && { minReadySeconds }) },
  };
}

function updateSet(
  pass: ReconcileContext,
  set: ReplicaSet,
  live: readonly TaskRow[],
  { replicas, failures }: { readonly replicas: number; readonly failures: readonly Condition[] },
): void {
  const status = buildReplicaStatus(pass, set, filterByRevision(live, getHash(set)), failures);
  pass.put({ ...set, spec: { ...set.spec, replicas }, status });
}

function buildAvailability(isAvailable: boolean): Condition {
  return {
    type: "Available",
    status: toConditionStatus(isAvailable),
    reason: isAvailable ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
  };
}

/**
 * Returns the Deployment's `Progressing` condition. `lastUpdateTime` is the last time that the
 * rollout made progress.
 */
function buildProgress(
  pass: ReconcileContext,
  { spec, status: before }: Deployment,
  status: DeploymentStatus,
  { name, isNewRevision }: { readonly name: string; readonly isNewRevision: boolean },
): Condition {
  const previous = findCondition(before?.conditions, "Progressing");
  const build = (holds: Condition["status"], reason: string, state: string): Condition => ({
    type: "Progressing",
    status: holds,
    reason,
    message: `ReplicaSet "${name}" ${state}.`,
    lastUpdateTime: formatTime(pass.now),
  });
  const settle = (next: Condition): Condition =>
    previous !== undefined && previous.reason === next.reason && !isNewRevision ? previous : next;
  if (spec.paused === true)
    return settle({ ...build("Unknown", "DeploymentPaused", ""), message: "Deployment is paused" });
  const { replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status;
  if ([replicas, updatedReplicas, availableReplicas].every((count) => count === spec.replicas))
    return settle(build("True", "NewReplicaSetAvailable", "has rolled out"));
  if (
    previous?.reason === "NewReplicaSetAvailable" &&
    !isNewRevision &&
    replicas === updatedReplicas
  )
    return previous;
  const isStalled =
    previous !== undefined &&
    previous.status !== "Unknown" &&
    !isNewRevision &&
    !hasProgressed(before ?? {}, status);
  const since = isStalled ? parseTime(previous.lastUpdateTime ?? "") : pass.now;
  const deadline = since + spec.progressDeadlineSeconds * 1000;
  if (isStalled && (previous.status === "False" || deadline <= pass.now))
    return settle(build("False", "ProgressDeadlineExceeded", "has not progressed in time"));
  pass.scheduleAt(deadline);
  return isStalled ? previous : build("True", "ReplicaSetUpdated", "is progressing");
}

function hasProgressed(before: DeploymentStatus, after: DeploymentStatus): boolean {
  const countOld = ({ replicas = 0, updatedReplicas = 0 }: DeploymentStatus): number =>
    replicas - updatedReplicas;
  const counters = ["updatedReplicas", "readyReplicas", "availableReplicas"] as const;
  return (
    countOld(after) < countOld(before) ||
    counters.some((name) => (after[name] ?? 0) > (before[name] ?? 0))
  );
}
