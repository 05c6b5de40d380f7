import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  type Condition,
  canonicalizeQuantity,
  formatTime,
  type HorizontalPodAutoscaler,
  type HpaMetricStatus,
  type HpaStatus,
} from "../../model/kubernetes/index.ts";
import { setConditionTransitionTimes, toConditionStatus } from "../kubernetes/objects.ts";
import type { ScalingDecision } from "./decide.ts";
import { describeMetricReading, describeScalingReason } from "./describe.ts";
import type { ScalingPolicy } from "./policy.ts";
import type { MetricReading } from "./recommend.ts";

type Verdict = readonly [holds: boolean, reason: string, message: string];

/**
 * Builds a HorizontalPodAutoscaler's status from a scaling decision. The condition reasons match
 * Kubernetes.
 */
export function buildHpaStatus(
  { status }: HorizontalPodAutoscaler,
  decision: ScalingDecision,
  policy: ScalingPolicy,
  now: number,
): HpaStatus {
  const { current, replicas, readings } = decision;
  const lastScaleTime = replicas === current ? status?.lastScaleTime : formatTime(now);
  const currentMetrics = readings.flatMap(toMetricStatus);
  const conditions = [
    toCondition("AbleToScale", checkAbleToScale(decision)),
    toCondition("ScalingActive", checkScalingActive(decision, policy)),
    toCondition("ScalingLimited", checkScalingLimited(decision)),
  ];
  return {
    currentReplicas: current,
    desiredReplicas: replicas,
    ...(lastScaleTime && { lastScaleTime }),
    ...(currentMetrics.length > 0 && { currentMetrics }),
    conditions: setConditionTransitionTimes(conditions, status?.conditions, now),
  };
}

/** Builds the status of an autoscaler whose target cannot be scaled. */
export function buildFailedHpaStatus(
  { status }: HorizontalPodAutoscaler,
  message: string,
  now: number,
): HpaStatus {
  const condition = toCondition("AbleToScale", [false, "FailedGetScale", message]);
  return {
    desiredReplicas: 0,
    conditions: setConditionTransitionTimes([condition], status?.conditions, now),
  };
}

export function differsOnlyInMetrics(before: HpaStatus | undefined, after: HpaStatus): boolean {
  return deepEqual({ ...before, currentMetrics: [] }, { ...after, currentMetrics: [] });
}

function toCondition(type: string, [holds, reason, message]: Verdict): Condition {
  return { type, status: toConditionStatus(holds), reason, message };
}

function checkAbleToScale({
  current,
  replicas,
  recommended,
  constraint,
}: ScalingDecision): Verdict {
  if (replicas !== current) return [true, "SucceededRescale", `scaled the target to ${replicas}`];
  if (constraint === "rollout" || constraint === "paused")
    return [true, "RolloutInProgress", "scaling waits for the rollout to end"];
  if (constraint !== "window") return [true, "ReadyForNewScale", "no change is pending"];
  return recommended > current
    ? [true, "ScaleUpStabilized", "a lower recommendation is still in the stabilization window"]
    : [true, "ScaleDownStabilized", "a higher recommendation is still in the stabilization window"];
}

function checkScalingActive(decision: ScalingDecision, policy: ScalingPolicy): Verdict {
  const { constraint, readings, current, replicas } = decision;
  const describe = (): string =>
    describeScalingReason({ ...decision, deciding: undefined }, policy).Text;
  if (constraint === "off") return [false, "ScalingDisabled", describe()];
  if (constraint === "conflict") return [false, "AmbiguousSelector", describe()];
  if (constraint === "unsupported") return [false, "InvalidMetricSourceType", describe()];
  const failed = readings.find(({ average, hold }) => average === undefined || hold === "no-base");
  if (failed === undefined || (replicas > current && decision.deciding !== undefined))
    return [true, "ValidMetricFound", "the replica count follows the usage of the pods"];
  const source = failed.metric.container === undefined ? "Resource" : "ContainerResource";
  return [false, `FailedGet${source}Metric`, describeMetricReading(failed).Text];
}

function checkScalingLimited({ constraint, current, recommended }: ScalingDecision): Verdict {
  if (constraint === "min") return [true, "TooFewReplicas", "the count is held at the minimum"];
  if (constraint === "max") return [true, "TooManyReplicas", "the count is held at the maximum"];
  if (constraint !== "rate" && constraint !== "disabled")
    return [false, "DesiredWithinRange", "the desired count is within the bounds"];
  const reason = recommended > current ? "ScaleUpLimit" : "ScaleDownLimit";
  return [true, reason, "the scaling policies do not allow the whole change"];
}

function toMetricStatus({ metric, average, hold }: MetricReading): readonly HpaMetricStatus[] {
  if (average === undefined || hold === "no-base") return [];
  const { resource: name, container, target, base } = metric;
  const quantity =
    name === "cpu" ? `${Math.round(average * 1000)}m` : `${Math.round(average / 1024)}Ki`;
  const current = {
    averageValue: canonicalizeQuantity(quantity) ?? quantity,
    ...("percent" in target &&
      base && { averageUtilization: Math.round((100 * average) / base.amount) }),
  };
  return container === undefined
    ? [{ type: "Resource", resource: { name, current } }]
    : [{ type: "ContainerResource", containerResource: { name, container, current } }];
}
