import { matchesNodeSelectors } from "../../model/index.ts";
import type { DaemonSet } from "../../model/kubernetes/index.ts";
import { omitZeroCounters } from "./objects.ts";
import { countPods, filterByRevision, syncPods } from "./pods.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { REVISION_LABEL, recordRevision } from "./revisions.ts";
import { translatePlacement } from "./translate/placement.ts";
import { withTemplateLabels } from "./translate/task.ts";
import { buildUpdateConfig, resolveSurgeAndUnavailable } from "./translate/update.ts";
import { getTemplateRevision, syncService } from "./workloads.ts";

/** Runs a DaemonSet as a global service, which includes cordoned nodes. */
export function reconcileDaemonSet(pass: ReconcileContext, set: DaemonSet): void {
  const { metadata, spec } = set;
  const revision = getTemplateRevision(spec.template);
  const template = withTemplateLabels(spec.template, { [REVISION_LABEL]: revision });
  const placement = translatePlacement(template.spec);
  const desired = [...pass.view.nodes.entries()].filter(
    ([, node]) =>
      node.status.state === "ready" &&
      node.spec.Availability !== "drain" &&
      matchesNodeSelectors(placement, node),
  ).length;
  const { type, rollingUpdate } = spec.updateStrategy;
  const tasks = syncService(pass, {
    object: set,
    pod: { template, revision, instance: { Prefix: metadata.name, Suffix: "id" } },
    service: {
      Mode: { Global: {} },
      UpdateConfig: buildUpdateConfig(
        spec,
        type === "OnDelete"
          ? { Manual: true }
          : { Budget: resolveSurgeAndUnavailable(rollingUpdate, desired, "up") },
      ),
    },
    adjust: (task) => ({ ...task, Placement: { ...task.Placement, AllowPaused: true } }),
  });
  const live = syncPods(pass, tasks, () => ({ controller: set, template }));
  recordRevision(pass, set, live);
  // During a surge update, a node has both an old and a new pod. Count only the new pod, so that
  // the old pod does not make the rollout look complete.
  const updated = filterByRevision(live, revision);
  const updatedNodes = new Set(updated.map(({ nodeId }) => nodeId));
  const newest = [...updated, ...live.filter(({ nodeId }) => !updatedNodes.has(nodeId))];
  const counts = countPods(pass, newest, spec.minReadySeconds);
  const status = {
    observedGeneration: metadata.generation ?? 0,
    desiredNumberScheduled: desired,
    currentNumberScheduled: counts.replicas,
    numberMisscheduled: 0,
    numberReady: counts.readyReplicas,
    ...omitZeroCounters({
      updatedNumberScheduled: updated.length,
      numberAvailable: counts.availableReplicas,
      numberUnavailable: desired - counts.availableReplicas,
    }),
  };
  pass.put({ ...set, status });
}
