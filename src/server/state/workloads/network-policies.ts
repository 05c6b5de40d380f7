import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { iterateResources, type ResourceRow } from "../../../model/index.ts";
import { matchesSelector } from "../../../model/kubernetes/index.ts";
import { getTaskLabels, type TaskRow } from "../../../model/workload/index.ts";

/** Reports whether a task is a pod on the pod network that a NetworkPolicy selects. */
export function isSelectedByPolicy(
  resources: TreeView<ResourceRow>,
  podNetworkId: string | undefined,
  task: Pick<TaskRow, "spec" | "labels" | "networks">,
): boolean {
  const { Namespace } = task.spec;
  if (Namespace === undefined) return false;
  if (!task.networks.some(({ networkId }) => networkId === podNetworkId)) return false;
  for (const { object } of iterateResources(resources, "NetworkPolicy", Namespace)) {
    const selector = object.spec?.podSelector ?? {};
    if (matchesSelector(selector, getTaskLabels(task))) return true;
  }
  return false;
}
