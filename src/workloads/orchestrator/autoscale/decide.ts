import { applyScalingRateLimits, type ScalingHistory, stabilizeRecommendation } from "./history.ts";
import type { ScalingPolicy } from "./policy.ts";
import { type MetricReading, recommendReplicas, type TaskObservation } from "./recommend.ts";

export interface ScalingInput {
  readonly policy: ScalingPolicy;
  readonly current: number;
  readonly tasks: readonly TaskObservation[];
  /**
   * The condition that restricts scaling, if any. `rollout` prevents scaling down, and `conflict`
   * prevents any change. `paused` also prevents any change, because new tasks would run a failed or
   * unpromoted version.
   */
  readonly obstacle: "rollout" | "paused" | "conflict" | undefined;
  readonly history: ScalingHistory;
  /** Monotonic time in milliseconds. */
  readonly now: number;
}

/** The reason why the chosen replica count differs from the count that the metrics recommend. */
export type ScalingConstraint =
  | NonNullable<ScalingInput["obstacle"]>
  | "off"
  | "unsupported"
  | "min"
  | "max"
  | "window"
  | "rate"
  | "disabled";

export interface ScalingDecision {
  readonly current: number;
  /** The new replica count. */
  readonly replicas: number;
  /**
   * The recommended replica count before stabilization windows and rate limits are applied. It is
   * recorded in the scaling history.
   */
  readonly recommended: number;
  readonly readings: readonly MetricReading[];
  /**
   * The metric reading that requires the most replicas. Absent if the decision was not based on
   * metrics.
   */
  readonly deciding?: MetricReading | undefined;
  readonly constraint?: ScalingConstraint;
  /**
   * Time until the stabilization window allows the replica count to change. Applies only if
   * `constraint` is `window`.
   */
  readonly waitMs?: number;
}

/** Decides the replica count of a service, following the algorithm of Kubernetes' autoscaler. */
export function decideReplicas(input: ScalingInput): ScalingDecision {
  const { policy, current, tasks, obstacle } = input;
  const readings = policy.metrics.map((metric) =>
    recommendReplicas(metric, policy, current, tasks),
  );
  const settle = (replicas: number, constraint: ScalingConstraint): ScalingDecision => ({
    current,
    replicas,
    recommended: replicas,
    readings,
    constraint,
  });
  if (obstacle === "conflict") return settle(current, obstacle);
  if (current === 0) return settle(0, "off");
  if (current < policy.min) return settle(policy.min, "min");
  if (current > policy.max) return settle(policy.max, "max");
  const [deciding] = readings.toSorted((a, b) => b.replicas - a.replicas);
  if (deciding === undefined) return settle(current, "unsupported");

  const wanted = Math.min(Math.max(deciding.replicas, policy.min), policy.max);
  const blocker = findBlocker(input, wanted);
  if (blocker !== undefined) return { ...settle(current, blocker), deciding };
  const bound = deciding.replicas < wanted ? "min" : "max";
  return {
    current,
    recommended: wanted,
    readings,
    deciding,
    ...(deciding.replicas !== wanted && { constraint: bound }),
    ...dampen(input, wanted),
  };
}

function findBlocker(
  { policy, current, obstacle }: ScalingInput,
  wanted: number,
): ScalingConstraint | undefined {
  if (wanted > current) return obstacle === "paused" ? obstacle : undefined;
  if (wanted === current) return undefined;
  return policy.unsupportedMetrics.length > 0 ? "unsupported" : obstacle;
}

/** Applies the stabilization window and then the rate limits to the desired replica count. */
function dampen(
  { policy, current, history, now }: ScalingInput,
  wanted: number,
): Pick<ScalingDecision, "replicas" | "constraint" | "waitMs"> {
  if (wanted === current) return { replicas: current };
  const rules = wanted > current ? policy.up : policy.down;
  const stable = stabilizeRecommendation(history, policy, { current, wanted, now });
  const replicas = applyScalingRateLimits(history, rules, {
    current,
    wanted: stable.replicas,
    now,
  });
  if (rules.select === "disabled") return { replicas, constraint: "disabled" };
  if (replicas !== stable.replicas) return { replicas, constraint: "rate" };
  return replicas === wanted ? { replicas } : { ...stable, constraint: "window" };
}
