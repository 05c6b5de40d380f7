import { formatDurationMs } from "../../../lib/util/duration.ts";
import { type Explanation, explain, joinExplanations } from "../../../model/index.ts";
import type { ScalingConstraint, ScalingDecision } from "./decide.ts";
import type { ScalingPolicy } from "./policy.ts";
import type { MetricReading } from "./recommend.ts";

/** Returns a decision and its reason, such as `keeping 3 replicas: CPU is at …`. */
export function summarizeScalingDecision(
  decision: ScalingDecision,
  policy: ScalingPolicy,
): Explanation {
  const { current, replicas } = decision;
  const params = { from: current, n: replicas, reason: describeScalingReason(decision, policy) };
  return explain(replicas === current ? "scale-keep" : "scale-change", params);
}

export function describeScalingReason(
  decision: ScalingDecision,
  policy: ScalingPolicy,
): Explanation {
  const { deciding, constraint } = decision;
  const reason = deciding && describeMetricReading(deciding);
  const cause = constraint && describeConstraint(constraint, decision, policy);
  return reason && cause ? explain("but", { reason, cause }) : joinExplanations([reason, cause]);
}

/** Describes a metric's value and its effect on the replica count. */
export function describeMetricReading({
  metric,
  average,
  missing,
  replicas,
  hold,
}: MetricReading): Explanation {
  const { resource, container } = metric;
  let what = explain(`metric-${resource}`);
  if (container !== undefined) what = explain("metric-of-container", { what, name: container });
  if (hold === "no-base") return explain("metric-no-base", { what, name: resource });
  const cause = missing > 0 ? explain("metric-missing", { n: missing }) : explain("metric-unready");
  if (average === undefined) return missing > 0 ? cause : explain("metric-too-early");
  const reason = describeUsage(what, metric, average);
  if (hold === undefined) return explain("metric-needs", { reason, n: Math.max(1, replicas) });
  if (hold === "on-target") return explain("metric-on-target", { reason });
  return explain("but", { reason, cause });
}

function describeUsage(
  what: Explanation,
  { resource, target, base }: MetricReading["metric"],
  average: number,
): Explanation {
  if ("percent" in target) {
    const value = Math.round((100 * average) / (base?.amount ?? 1));
    return explain(`metric-of-${base?.name ?? "limit"}`, { what, value, target: target.percent });
  }
  const isCpu = resource === "cpu";
  const round = (amount: number): number =>
    Number(isCpu ? amount.toFixed(3) : (amount / 2 ** 20).toFixed(1));
  const amounts = { value: round(average), target: round(target.amount) };
  return explain(isCpu ? "metric-cores" : "metric-mebibytes", { what, ...amounts });
}

function describeConstraint(
  constraint: ScalingConstraint,
  { current, replicas, recommended, waitMs = 0 }: ScalingDecision,
  { min, max, unsupportedMetrics }: ScalingPolicy,
): Explanation {
  const isUp = recommended > current;
  const what = explain(isUp ? "scale-up" : "scale-down");
  const duration = formatDurationMs(Math.ceil(waitMs / 1000) * 1000);
  switch (constraint) {
    case "off":
    case "conflict":
    case "rollout":
      return explain(`scale-${constraint}`);
    case "unsupported":
      return explain("scale-unsupported", { text: unsupportedMetrics.join(", ") });
    case "paused":
      return joinExplanations([explain("scale-paused"), explain("scale-promote")]);
    case "min":
      return explain("scale-min", { n: min });
    case "max":
      return explain("scale-max", { n: max });
    case "rate":
    case "disabled":
      return explain(`scale-${constraint}`, { what });
    case "window":
      if (replicas === current) return explain("scale-window", { what, duration });
      return explain(isUp ? "scale-lowest" : "scale-highest", { n: replicas });
  }
}
