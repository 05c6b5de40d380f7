import {
  type AutoscalingTargetValue,
  DEFAULT_SCALING_TOLERANCE,
  type ScalingResource,
} from "../../../model/workload/index.ts";

/** The default scale-down window, as in Kubernetes. */
const DEFAULT_SCALE_DOWN_WINDOW_MS = 300_000;

/** The settings of an autoscaler, from a service's labels or a HorizontalPodAutoscaler. */
export interface ScalingPolicy {
  readonly min: number;
  readonly max: number;
  readonly metrics: readonly ScalingMetric[];
  /** Names of metrics that cannot be measured. Like missing data, they prevent scaling down. */
  readonly unsupportedMetrics: readonly string[];
  readonly up: ScalingRules;
  readonly down: ScalingRules;
}

export interface ScalingMetric {
  readonly resource: ScalingResource;
  /** Measures one container instead of the whole task. */
  readonly container?: string | undefined;
  readonly target: AutoscalingTargetValue;
  /** The per-task amount, in cores or bytes, that equals 100% for a percentage target. */
  readonly base:
    | { readonly name: "reservation" | "request" | "limit"; readonly amount: number }
    | undefined;
}

/** The rules for one direction of scaling. */
export interface ScalingRules {
  /**
   * The stabilization window. The autoscaler uses the most conservative recommendation made within
   * this time.
   */
  readonly windowMs: number;
  /**
   * The autoscaler does not scale unless usage differs from the target by more than this fraction.
   */
  readonly tolerance: number;
  readonly rates: readonly ScalingRate[];
  /**
   * Selects which rate limit applies: the most permissive (`max`) or the most restrictive (`min`).
   * `disabled` prevents scaling in this direction.
   */
  readonly select: "max" | "min" | "disabled";
}

export interface ScalingRate {
  readonly unit: "replicas" | "percent";
  readonly value: number;
  readonly periodMs: number;
}

/**
 * The default scale-up rules, as in Kubernetes. Every 15 seconds, the replica count may double or
 * grow by four, whichever is greater.
 */
export const DEFAULT_SCALE_UP_RULES: ScalingRules = {
  windowMs: 0,
  tolerance: DEFAULT_SCALING_TOLERANCE,
  rates: [
    { unit: "replicas", value: 4, periodMs: 15_000 },
    { unit: "percent", value: 100, periodMs: 15_000 },
  ],
  select: "max",
};

export const DEFAULT_SCALE_DOWN_RULES: ScalingRules = {
  windowMs: DEFAULT_SCALE_DOWN_WINDOW_MS,
  tolerance: DEFAULT_SCALING_TOLERANCE,
  rates: [{ unit: "percent", value: 100, periodMs: 15_000 }],
  select: "max",
};
