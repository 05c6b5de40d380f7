import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import { getTaskView, type NodeRow, type TaskRow } from "../../../../model/workload/index.ts";
import { omitStoreMetadata } from "../store-metadata.ts";
import { listConstrainedLabels } from "./constraint.ts";
import { precedesAffinityFilter } from "./filters.ts";

/**
 * Returns the node labels whose change can affect these unschedulable tasks, or `undefined` if any
 * label can. The affinity filter reads the topology keys of other tasks too.
 */
export function listAwaitedLabels(pending: readonly TaskRow[]): ReadonlySet<string> | undefined {
  const labels = new Set<string>();
  for (const { status, reason, spec } of pending) {
    const filters = Object.keys(reason?.excluded ?? {});
    const isExcludedEarly = filters.length > 0 && filters.every(precedesAffinityFilter);
    if (status.state !== "pending" || !isExcludedEarly) return undefined;
    for (const label of listConstrainedLabels(getTaskView(spec).placement)) labels.add(label);
  }
  return labels;
}

/** Returns the labels that have changed, or `undefined` if anything else of the node has. */
export function listChangedLabels(
  before: NodeRow | undefined,
  after: NodeRow | undefined,
): readonly string[] | undefined {
  if (before === undefined || after === undefined) return undefined;
  const [old, current] = [before.spec.Labels, after.spec.Labels];
  const relabeled = { ...before, spec: { ...before.spec, Labels: current } };
  if (!deepEqual(omitStoreMetadata(relabeled), omitStoreMetadata(after))) return undefined;
  return Object.keys({ ...old, ...current }).filter(
    (label) => getOwnEntry(old, label) !== getOwnEntry(current, label),
  );
}
