import { formatDurationMs } from "../../lib/util/duration.ts";
import type { ScalingResource } from "../../model/workload/index.ts";
import type { ScalingConstraint, ScalingDecision } from "./decide.ts";
import type { ScalingPolicy } from "./policy.ts";
import type { MetricReading } from "./recommend.ts";

/** Returns a decision and its reason, such as `keeping 3 replicas: CPU is at …`. */
export function summarizeScalingDecision(decision: ScalingDecision, policy: ScalingPolicy): string {
  const { current, replicas } = decision;
  const action = replicas === current ? "keeping" : `scaling from ${current} to`;
  return `${action} ${countOf(replicas, "replica")}: ${describeScalingReason(decision, policy)}`;
}

export function describeScalingReason(decision: ScalingDecision, policy: ScalingPolicy): string {
  const { deciding, constraint } = decision;
  const parts = [
    deciding && describeMetricReading(deciding),
    constraint && describeConstraint(constraint, decision, policy),
  ];
  return parts.filter((part) => part !== undefined).join(", but ");
}

/** Describes a metric's value and its effect on the replica count. */
export function describeMetricReading({
  metric,
  average,
  missing,
  replicas,
  hold,
}: MetricReading): string {
  const { resource, container, target, base } = metric;
  const owner = container === undefined ? "" : ` of container ${container}`;
  const name = `${resource === "cpu" ? "CPU" : "memory"}${owner}`;
  if (hold === "no-base")
    return `the target for ${name} is a percentage, but no ${resource} request is set`;
  const gap =
    missing > 0
      ? `usage data is missing for ${countOf(missing, "task")}`
      : "some tasks are not ready or have only just started";
  if (average === undefined)
    return missing > 0 ? gap : "no task has been ready long enough to be measured";
  const value =
    "percent" in target
      ? `${Math.round((100 * average) / (base?.amount ?? 1))}% of the ${base?.name} (target ${target.percent}%)`
      : `${formatAmount(resource, average)} per task (target ${formatAmount(resource, target.amount)})`;
  const measured = `${name} is at ${value}`;
  if (hold === undefined)
    return `${measured}, which needs ${countOf(Math.max(1, replicas), "replica")}`;
  return hold === "on-target" ? `${measured}, which needs no change` : `${measured}, but ${gap}`;
}

function describeConstraint(
  constraint: ScalingConstraint,
  { current, replicas, recommended, waitMs = 0 }: ScalingDecision,
  { min, max, unsupportedMetrics }: ScalingPolicy,
): string {
  const direction = recommended > current ? "up" : "down";
  switch (constraint) {
    case "off":
      return "autoscaling is off until the service is scaled up by hand";
    case "conflict":
      return "several HorizontalPodAutoscalers have the same target";
    case "unsupported":
      return `these metrics are not supported: ${unsupportedMetrics.join(", ")}`;
    case "rollout":
      return "a rollout is in progress";
    case "paused":
      return "an update is paused; promote it or roll it back";
    case "min":
      return `the minimum is ${min}`;
    case "max":
      return `the maximum is ${max}`;
    case "rate":
      return `the rate of scaling ${direction} is limited`;
    case "disabled":
      return `scaling ${direction} is disabled`;
    case "window":
      return replicas === current
        ? `the stabilization window delays scaling ${direction} for another ${formatDurationMs(Math.ceil(waitMs / 1000) * 1000)}`
        : `the ${direction === "up" ? "lowest" : "highest"} need in the stabilization window was ${replicas}`;
  }
}

function formatAmount(resource: ScalingResource, amount: number): string {
  return resource === "cpu"
    ? `${Number(amount.toFixed(3))} cores`
    : `${Number((amount / 2 ** 20).toFixed(1))} MiB`;
}

function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
