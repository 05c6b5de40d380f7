import type { TaskUsageSample } from "../../../model/index.ts";
import { resolveAutoscalingTarget } from "../../../model/workload/index.ts";
import type { ScalingMetric, ScalingPolicy } from "./policy.ts";

export type TaskObservation =
  | { readonly state: "measured"; readonly usage: TaskUsageSample }
  /**
   * A task without a usage measurement. A `starting` task receives no traffic yet. A `warming` task
   * receives traffic but started too recently to be measured. A `missing` task should have a recent
   * sample but has none.
   */
  | { readonly state: "starting" | "warming" | "missing" };

/** The reason why a metric recommends leaving the replica count unchanged. */
type NoScaleReason = "no-base" | "missing" | "starting" | "on-target";

export interface MetricReading {
  readonly metric: ScalingMetric;
  /** The mean usage of the measured tasks in cores or bytes, if there are any. */
  readonly average: number | undefined;
  /** The number of tasks that lack a sample. */
  readonly missing: number;
  /** The replica count that would bring this metric to its target. */
  readonly replicas: number;
  readonly hold?: NoScaleReason;
}

/**
 * Margin for floating-point error when rounding replica counts up and when comparing against
 * tolerances.
 */
const EPSILON = 1e-9;

/**
 * Recommends a replica count for one metric. Tasks without a measurement never cause a change: they
 * count as idle when scaling up, and prevent scaling down if they may be carrying load.
 */
export function recommendReplicas(
  metric: ScalingMetric,
  { up, down }: Pick<ScalingPolicy, "up" | "down">,
  current: number,
  tasks: readonly TaskObservation[],
): MetricReading {
  const values = tasks.flatMap((task) => readUsage(metric, task) ?? []);
  const count = (state: TaskObservation["state"]): number =>
    tasks.filter((task) => task.state === state).length;
  const missing = count("missing") + count("measured") - values.length;
  const total = values.reduce((sum, value) => sum + value, 0);
  const reading = {
    metric,
    average: values.length > 0 ? total / values.length : undefined,
    missing,
  };
  const holdFor = (hold: NoScaleReason): MetricReading => ({ ...reading, replicas: current, hold });
  const incomplete = missing > 0 ? "missing" : "starting";

  const target = resolveAutoscalingTarget(metric.target, metric.base?.amount);
  if (target === undefined) return holdFor("no-base");
  if (values.length === 0) return holdFor(incomplete);
  const needed = total / target - EPSILON;
  const ratio = needed / values.length;
  if (ratio > 1 + up.tolerance) {
    if (needed / Math.max(current, tasks.length) <= 1 + up.tolerance) return holdFor(incomplete);
    return { ...reading, replicas: Math.ceil(needed) };
  }
  if (ratio >= 1 - down.tolerance - 2 * EPSILON) return holdFor("on-target");
  if (missing + count("warming") > 0) return holdFor(incomplete);
  const replicas = Math.max(0, Math.ceil(needed));
  return replicas < current ? { ...reading, replicas } : holdFor("on-target");
}

function readUsage(
  { resource, container }: ScalingMetric,
  task: TaskObservation,
): number | undefined {
  if (task.state !== "measured") return undefined;
  const usage =
    container === undefined
      ? task.usage
      : task.usage.containers.find(({ name }) => name === container);
  return resource === "cpu" ? usage?.cpuCores : usage?.memoryBytes;
}
