// Declares how the writes of the controllers and of the registry count toward the quota.
import { DATA_WRITE, labelUpkeep, NEUTRAL_WRITE, type WriteLabel } from "../../../model/index.ts";
import { type AnyKubeObject, TASK_ID_ANNOTATION } from "../../../model/kubernetes/index.ts";
import type { WorkloadChange } from "../../../model/workload/index.ts";
import {
  findRowNamespace,
  isTaskAssigned,
  measureValue,
  type WorkloadStateView,
} from "../../../server/state/index.ts";
import { fitsInPlace, isScaling } from "../plan/index.ts";
import type { ChangeBatch } from "./change-batch.ts";
import { isTerminating } from "./objects.ts";

/** Size up to which `managedFields` may grow when a workload is scaled in a full store. */
const MAX_NEUTRAL_MANAGED_FIELDS_BYTES = 32 * 1024;

const SCALED_KINDS: readonly string[] = [
  "CronJob",
  "Deployment",
  "Job",
  "ReplicaSet",
  "StatefulSet",
];

export function labelControllerChange(
  { view, neutralIds }: ChangeBatch,
  change: WorkloadChange,
): WriteLabel {
  if ("delete" in change || neutralIds.has(change.put.id)) return NEUTRAL_WRITE;
  if (isProgress(view, change)) return NEUTRAL_WRITE;
  const kind = change.table === "resources" ? change.put.object.kind : change.table;
  // The new objects of a rollout must not use up the room that existing ones need to stay current.
  const isEdit = change.table === "resources" && view.resources.get(change.put.id) !== undefined;
  const purpose = isEdit ? "edits" : "workloads";
  return labelUpkeep(purpose, findRowNamespace(change.table, change.put) ?? "", kind);
}

export function labelClientChange(
  { resources }: WorkloadStateView,
  change: WorkloadChange,
): WriteLabel {
  if (change.table !== "resources" || "delete" in change) return DATA_WRITE;
  const { id, object } = change.put;
  const old = resources.get(id)?.object;
  if (old === undefined) return DATA_WRITE;
  const isDeletion = isTerminating(object) && !isTerminating(old);
  const addsNothing =
    SCALED_KINDS.includes(object.kind) && measureWorkload(object) <= measureWorkload(old);
  if (isDeletion || addsNothing) return NEUTRAL_WRITE;
  return labelUpkeep("edits", object.metadata.namespace ?? "", object.kind);
}

/** Reports whether a controller's change only records the state of something that exists. */
function isProgress(
  view: WorkloadStateView,
  change: Extract<WorkloadChange, { readonly put: unknown }>,
): boolean {
  if (change.table === "services") {
    const old = view.services.get(change.put.id);
    return old !== undefined && isScaling(change.put.spec, old.spec);
  }
  if (change.table === "tasks") {
    const old = view.tasks.get(change.put.id);
    return old !== undefined && fitsInPlace(change.put.spec, old.spec);
  }
  if (change.table !== "resources")
    return change.seen !== 0 && ["clusters", "nodes", "volumes"].includes(change.table);
  const { id, object } = change.put;
  const task = view.tasks.get(object.metadata.annotations?.[TASK_ID_ANNOTATION] ?? "");
  // These Pods are bounded, because the nodes can run only so many tasks.
  if (object.kind === "Pod" && task !== undefined && isTaskAssigned(task)) return true;
  const old = view.resources.get(id)?.object;
  const measure = (of: AnyKubeObject): number => measureValue({ ...of, status: undefined });
  return old !== undefined && (isTerminating(object) || measure(object) <= measure(old));
}

/** Returns a workload's size without the fields that scaling or suspending it can add. */
function measureWorkload(object: AnyKubeObject): number {
  const { managedFields, ...metadata } = object.metadata;
  const spec = { ...("spec" in object && object.spec), suspend: true, paused: true };
  const ownershipBytes = Math.max(measureValue(managedFields), MAX_NEUTRAL_MANAGED_FIELDS_BYTES);
  return measureValue({ ...object, metadata, spec }) + ownershipBytes;
}
