import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  buildResourceDeleteChange,
  buildResourcePutChange,
  getResource,
  listResources,
  type MethodRequest,
  type ObjectDeletePrivileges,
  type ResourceDeleteOptions,
  type ResourceRow,
  type ResourceWriteResult,
} from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  CLAIM_RETENTION_FINALIZER,
  DEFINITION_FINALIZER,
  formatTime,
  matchesSelector,
  type Pod,
  parseTime,
} from "../../../../model/kubernetes/index.ts";
import {
  createConflictError,
  createForbiddenError,
  createNotFoundError,
  StatusError,
} from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadChange } from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { PERMANENT_NAMESPACES } from "../objects.ts";
import { isPodReady } from "../pod-status.ts";
import { planAndCommitWrite, type RegistryContext } from "./context.ts";
import { findDeletionDenial } from "./privileges.ts";

export type DeleteRequest = Omit<MethodRequest<"Kubernetes.Delete">, "options">;

const PROPAGATION_FINALIZERS = {
  Orphan: ["orphan"],
  Foreground: ["foregroundDeletion"],
  Background: [],
};
/**
 * Maximum grace period, ten years. Longer periods are shortened so that the deletion timestamp
 * remains valid.
 */
const MAX_GRACE_SECONDS = 10 * 365 * 86_400;

/** Removes an object, or marks it as terminating if a controller or finalizer has work to do. */
export function commitDeletion(
  context: RegistryContext,
  request: DeleteRequest,
  { isOperator }: ObjectDeletePrivileges,
): Promise<ResourceWriteResult> {
  const { target, deletion, evict } = request;
  return planAndCommitWrite(context, request, (view) => {
    const row = getResource(view.resources, target.kind, target.namespace, target.name);
    if (row === undefined) throw createNotFoundError(target);
    checkPreconditions(request, row);
    const denial = isOperator ? undefined : findDeletionDenial(view, row.object);
    if (denial !== undefined) throw createForbiddenError(target, denial);
    const seen = row.modifyIndex;
    const object = markTerminating(row.object, deletion, context.platform.clock.wall());
    if (canDeleteImmediately(object))
      return {
        kind: "deleted",
        object: row.object,
        seen,
        changes: [buildResourceDeleteChange(row)],
      };
    const budget = evict && row.object.kind === "Pod" ? spendBudget(view, row.object) : [];
    const changes = deepEqual(object, row.object)
      ? []
      : [buildResourcePutChange(object, seen), ...budget];
    return { kind: "stored", object, seen, changes };
  });
}

/**
 * Reports whether an object can be removed immediately. Pods and namespaces never can, because
 * controllers remove them.
 */
export function canDeleteImmediately({ kind, metadata }: AnyKubeObject): boolean {
  const isFinalized = metadata.deletionTimestamp !== undefined && !metadata.finalizers?.length;
  return isFinalized && kind !== "Pod" && kind !== "Namespace";
}

function checkPreconditions({ target, deletion }: DeleteRequest, row: ResourceRow): void {
  if (target.kind === "Namespace" && PERMANENT_NAMESPACES.includes(target.name))
    throw createForbiddenError(target, "this namespace may not be deleted");
  const preconditions = [
    ["UID", deletion.uid, row.object.metadata.uid],
    ["ResourceVersion", deletion.resourceVersion, String(row.modifyIndex)],
  ];
  for (const [name, expected, actual] of preconditions) {
    if (expected !== undefined && expected !== actual)
      throw createConflictError(
        target,
        `the ${name} in the precondition (${expected}) does not match the ${name} in record (${actual})`,
      );
  }
}

function markTerminating(
  object: AnyKubeObject,
  options: ResourceDeleteOptions,
  now: number,
): AnyKubeObject {
  const { finalizers: _replaced, ...metadata } = object.metadata;
  const finalizers = [...getFinalizers(object, options), ...listRetentionFinalizers(object)];
  const wanted =
    object.kind === "Pod"
      ? (options.gracePeriodSeconds ?? object.spec.terminationGracePeriodSeconds)
      : 0;
  // Deleting an object again can only shorten its grace period. The period is measured from the
  // first deletion.
  const { deletionTimestamp, deletionGracePeriodSeconds: previous } = metadata;
  const grace = Math.min(wanted, previous ?? MAX_GRACE_SECONDS);
  const start =
    deletionTimestamp === undefined ? now : parseTime(deletionTimestamp) - (previous ?? 0) * 1000;
  const marked = {
    ...object,
    metadata: {
      ...metadata,
      ...(finalizers.length > 0 && { finalizers }),
      deletionTimestamp: formatTime(start + grace * 1000),
      deletionGracePeriodSeconds: grace,
    },
  };
  return marked.kind === "Namespace" ? { ...marked, status: { phase: "Terminating" } } : marked;
}

function getFinalizers(
  { kind, metadata: { finalizers = [], deletionTimestamp } }: AnyKubeObject,
  { propagationPolicy }: ResourceDeleteOptions,
): readonly string[] {
  // Jobs and ReplicationControllers predate Kubernetes garbage collection, so they orphan their
  // pods unless the client specifies a propagation policy.
  const orphansByDefault =
    (kind === "Job" || kind === "ReplicationController") && deletionTimestamp === undefined;
  const policy = propagationPolicy ?? (orphansByDefault ? "Orphan" : undefined);
  if (policy === undefined) return finalizers;
  const builtIn: readonly string[] = Object.values(PROPAGATION_FINALIZERS).flat();
  return [
    ...finalizers.filter((name) => !builtIn.includes(name)),
    ...PROPAGATION_FINALIZERS[policy],
  ];
}

/**
 * Holds back a definition, whose objects must be deleted first, and an edited StatefulSet, whose
 * claims may still follow an earlier retention policy.
 */
function listRetentionFinalizers(object: AnyKubeObject): readonly string[] {
  const { generation = 1, deletionTimestamp } = object.metadata;
  if (object.kind === "CustomResourceDefinition" && deletionTimestamp === undefined)
    return [DEFINITION_FINALIZER];
  const hasClaims = object.kind === "StatefulSet" && object.spec.volumeClaimTemplates !== undefined;
  return hasClaims && generation > 1 && deletionTimestamp === undefined
    ? [CLAIM_RETENTION_FINALIZER]
    : [];
}

/**
 * Returns the change that decrements the pod's disruption budget for an eviction. Throws a 429
 * error if the budget is exhausted.
 */
function spendBudget({ resources }: WorkloadStateView, pod: Pod): readonly WorkloadChange[] {
  if (pod.status?.phase !== "Running" || pod.metadata.deletionTimestamp !== undefined) return [];
  const [row, second] = listResources(
    resources,
    "PodDisruptionBudget",
    pod.metadata.namespace,
  ).filter(({ object }) => matchesSelector(object.spec.selector, pod.metadata.labels));
  if (row === undefined) return [];
  if (second !== undefined)
    throw new StatusError(500, "InternalError", "This pod has more than one PodDisruptionBudget");
  const { metadata, spec, status } = row.object;
  const isReady = isPodReady(pod);
  if (!isReady && spec.unhealthyPodEvictionPolicy === "AlwaysAllow") return [];
  if (status === undefined || (status.observedGeneration ?? 0) < (metadata.generation ?? 0))
    throw budgetError(`The disruption budget ${metadata.name} is still being processed`);
  const { currentHealthy, desiredHealthy, disruptionsAllowed } = status;
  if (!isReady && currentHealthy >= desiredHealthy) return [];
  if (disruptionsAllowed <= 0)
    throw budgetError(
      `The disruption budget ${metadata.name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`,
    );
  const spent = { ...status, disruptionsAllowed: disruptionsAllowed - 1 };
  return [buildResourcePutChange({ ...row.object, status: spent }, row.modifyIndex)];
}

function budgetError(cause: string): StatusError {
  const message = "Cannot evict pod as it would violate the pod's disruption budget.";
  const causes = [{ reason: "DisruptionBudget", message: cause }];
  return new StatusError(429, "TooManyRequests", message, { causes });
}
