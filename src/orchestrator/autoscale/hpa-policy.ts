import {
  findSupportedMetric,
  type HorizontalPodAutoscaler,
  type HpaMetric,
  type HpaScalingRules,
  listHpaMetrics,
  type PodSpec,
  parseQuantity,
} from "../../model/kubernetes/index.ts";
import { getResourceAmount, type ScalingResource } from "../../model/workload/index.ts";
import { toResources } from "../kubernetes/translate/units.ts";
import {
  DEFAULT_SCALE_DOWN_RULES,
  DEFAULT_SCALE_UP_RULES,
  type ScalingMetric,
  type ScalingPolicy,
  type ScalingRules,
} from "./policy.ts";

const SELECTIONS = { Max: "max", Min: "min", Disabled: "disabled" } as const;

/**
 * Converts a HorizontalPodAutoscaler to a scaling policy. `pod` is the pod spec of the workload
 * that it scales.
 */
export function toScalingPolicy({ spec }: HorizontalPodAutoscaler, pod: PodSpec): ScalingPolicy {
  const { minReplicas = 1, maxReplicas, behavior } = spec;
  const metrics = listHpaMetrics(spec);
  return {
    // Clamp the bounds, because earlier versions stored autoscalers without validating them.
    min: Math.max(1, minReplicas),
    max: Math.max(1, minReplicas, maxReplicas),
    metrics: metrics.flatMap((metric) => toScalingMetric(metric, pod) ?? []),
    unsupportedMetrics: metrics
      .filter((metric) => findSupportedMetric(metric) === undefined)
      .map(
        ({ type, resource, containerResource }) => (resource ?? containerResource)?.name ?? type,
      ),
    up: toScalingRules(behavior?.scaleUp, DEFAULT_SCALE_UP_RULES),
    down: toScalingRules(behavior?.scaleDown, DEFAULT_SCALE_DOWN_RULES),
  };
}

function toScalingMetric(metric: HpaMetric, pod: PodSpec): ScalingMetric | undefined {
  const supported = findSupportedMetric(metric);
  if (supported === undefined) return undefined;
  const { resource, container, target } = supported;
  const amount = sumRequests(pod, resource, container);
  const base = amount === undefined ? undefined : { name: "request" as const, amount };
  return { resource, container, target, base };
}

/**
 * Sums the resource requests of a pod's containers and sidecars. Returns `undefined` if any of them
 * does not request the resource.
 */
function sumRequests(
  { containers, initContainers = [] }: PodSpec,
  resource: ScalingResource,
  only: string | undefined,
): number | undefined {
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
  let total = 0;
  for (const { name, resources } of [...containers, ...sidecars]) {
    if (only !== undefined && name !== only) continue;
    const requests = toResources({ ...resources?.limits, ...resources?.requests });
    const amount = getResourceAmount(requests, resource);
    if (amount === undefined) return undefined;
    total += amount;
  }
  return total || undefined;
}

function toScalingRules(rules: HpaScalingRules | undefined, defaults: ScalingRules): ScalingRules {
  const { stabilizationWindowSeconds: seconds, selectPolicy = "Max", policies = [] } = rules ?? {};
  const rates = policies.map(({ type, value, periodSeconds }) => ({
    unit: type === "Pods" ? ("replicas" as const) : ("percent" as const),
    value,
    periodMs: periodSeconds * 1000,
  }));
  return {
    windowMs: seconds === undefined ? defaults.windowMs : seconds * 1000,
    tolerance: parseQuantity(rules?.tolerance ?? "") ?? defaults.tolerance,
    rates: rates.length > 0 ? rates : defaults.rates,
    select: SELECTIONS[selectPolicy],
  };
}
