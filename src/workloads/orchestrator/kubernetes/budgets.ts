import { type Pod, resolvePercentage } from "../../../model/kubernetes/index.ts";
import { isTerminating, mergeConditions, toConditionStatus } from "./objects.ts";
import { isPodFinished, isPodReady } from "./pod-status.ts";
import { findPodTask } from "./pod-tasks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";

/** Updates a PodDisruptionBudget's status with the number of pods that may still be evicted. */
export function* reconcileDisruptionBudget(pass: ReconcileContext): Steps {
  const budget = pass.get("PodDisruptionBudget", pass.name);
  if (budget === undefined) return;
  const { selector, minAvailable = 0, maxUnavailable } = budget.spec;
  const pods = (yield* pass.select("Pod", selector)).filter((pod) => !isPodFinished(pod));
  const expectedPods = yield* countExpectedPods(pass, pods);
  const currentHealthy = pods.filter((pod) => isPodReady(pod) && !isTerminating(pod)).length;
  const desiredHealthy =
    maxUnavailable === undefined
      ? resolvePercentage(minAvailable, expectedPods, "up")
      : Math.max(0, expectedPods - resolvePercentage(maxUnavailable, expectedPods, "up"));
  const disruptionsAllowed = Math.max(0, currentHealthy - desiredHealthy);
  const observedGeneration = budget.metadata.generation ?? 0;
  const allowed = {
    type: "DisruptionAllowed",
    status: toConditionStatus(disruptionsAllowed > 0),
    reason: disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods",
    message: "",
  };
  pass.put({
    ...budget,
    status: {
      ...mergeConditions([allowed], budget.status, [], pass.now),
      observedGeneration,
      expectedPods,
      currentHealthy,
      desiredHealthy,
      disruptionsAllowed,
    },
  });
}

/**
 * Sums the desired replica counts of the workloads that own these pods. A pod whose workload has no
 * replica count adds 1 to the sum.
 */
function* countExpectedPods(pass: ReconcileContext, pods: readonly Pod[]): Steps<number> {
  const counts = new Map<string, number>();
  for (const pod of pods) {
    const serviceId = findPodTask(pass, pod)?.serviceId ?? "";
    const replicas = pass.getService(serviceId)?.spec.Mode.Replicated?.Replicas;
    counts.set(replicas === undefined ? pod.metadata.uid : serviceId, replicas ?? 1);
    yield;
  }
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}
