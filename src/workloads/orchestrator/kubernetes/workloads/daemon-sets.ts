import type { DaemonSet } from "../../../../model/kubernetes/index.ts";
import { matchesNodeSelectors } from "../../../../model/workload/index.ts";
import { omitZeroCounters } from "../objects.ts";
import { countPods, filterByRevision, syncPods } from "../pods.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { TOPICS } from "../topics.ts";
import { translatePlacement } from "../translate/placement.ts";
import { withTemplateLabels } from "../translate/task.ts";
import { buildUpdateConfig, resolveSurgeAndUnavailable } from "../translate/update.ts";
import { findTaskTemplate, isRevisionStored, REVISION_LABEL, recordRevision } from "./revisions.ts";
import { getTemplateRevision } from "./template-revision.ts";
import { syncService } from "./workloads.ts";

/** Runs a DaemonSet as a global service, which includes cordoned nodes. */
export function* reconcileDaemonSet(pass: ReconcileContext, set: DaemonSet): Steps {
  const { metadata, spec } = set;
  const revision = getTemplateRevision(spec.template);
  const template = withTemplateLabels(spec.template, { [REVISION_LABEL]: revision });
  const desired = yield* countEligibleNodes(pass, set);
  const { type, rollingUpdate } = spec.updateStrategy;
  const tasks = yield* syncService(pass, {
    object: set,
    pod: { template, revision, instance: { Prefix: metadata.name, Suffix: "id" } },
    replace: "always",
    awaitsRevision: !isRevisionStored(pass, set),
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
  const live = yield* syncPods(pass, tasks, (task) => ({
    controller: set,
    template: findTaskTemplate(pass, set, task),
  }));
  yield* recordRevision(pass, set, live);
  // During a surge update, a node has both an old and a new pod. Count only the new pod, so that
  // the old pod does not make the rollout look complete.
  const updated = filterByRevision(live, revision);
  const updatedNodes = new Set(updated.map(({ nodeId }) => nodeId));
  const newest = [...updated, ...live.filter(({ nodeId }) => !updatedNodes.has(nodeId))];
  const counts = countPods(pass, newest, spec.minReadySeconds);
  const status = {
    ...(set.status?.conditions && { conditions: set.status.conditions }),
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

function* countEligibleNodes(pass: ReconcileContext, { spec }: DaemonSet): Steps<number> {
  const placement = translatePlacement(spec.template);
  pass.subscribe(TOPICS.nodeStates);
  if ((placement.NodeSelectors ?? []).length > 0) pass.subscribe(TOPICS.nodeLabels);
  let count = 0;
  for (const [, node] of pass.view.nodes.entries()) {
    const isUsable = node.status.state === "ready" && node.spec.Availability !== "drain";
    if (isUsable && matchesNodeSelectors(placement, node)) count += 1;
    yield;
  }
  return count;
}
