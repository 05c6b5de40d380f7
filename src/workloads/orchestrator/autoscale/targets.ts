import {
  findUtilizationBaseline,
  getServiceOptions,
  type ServiceRow,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import type { ScalingDecision } from "./decide.ts";
import { DEFAULT_SCALE_DOWN_RULES, DEFAULT_SCALE_UP_RULES, type ScalingPolicy } from "./policy.ts";

/**
 * The scale-up stabilization window for services that configure autoscaling through labels. It
 * filters out spikes that last one or two samples.
 */
const SERVICE_SCALE_UP_WINDOW_MS = 12_000;

/** A service to scale, with the policy from its labels or from a HorizontalPodAutoscaler. */
export interface ScalingTarget {
  readonly service: ServiceRow;
  readonly replicas: number;
  readonly policy: ScalingPolicy;
  /** True if another autoscaler has the same target. */
  readonly hasConflict?: boolean;
  /**
   * Returns changes to related objects, such as the HorizontalPodAutoscaler's status. They are
   * written atomically with the service.
   */
  listChanges?(decision: ScalingDecision): readonly WorkloadChange[];
}

/** Returns the target that a service's labels define, or `undefined` if it does not autoscale. */
export function readServiceScalingTarget(
  service: ServiceRow | undefined,
): ScalingTarget | undefined {
  if (service === undefined) return undefined;
  const { Labels, Mode, TaskTemplate } = service.spec;
  const options = getServiceOptions(Labels);
  const { autoscaleMin: min = 1, autoscaleMax: max } = options;
  if (max === undefined || Mode.Replicated === undefined) return undefined;
  const targets = { cpu: options.autoscaleCpu, memory: options.autoscaleMemory };
  const metrics = (["cpu", "memory"] as const).flatMap((resource) => {
    const target = targets[resource];
    return target
      ? [{ resource, target, base: findUtilizationBaseline(TaskTemplate, resource) }]
      : [];
  });
  // Earlier versions stored these labels without validating them.
  if (metrics.length === 0 || min > max) return undefined;
  const { autoscaleWindowMs: windowMs = DEFAULT_SCALE_DOWN_RULES.windowMs } = options;
  const up = { ...DEFAULT_SCALE_UP_RULES, windowMs: SERVICE_SCALE_UP_WINDOW_MS };
  const down = { ...DEFAULT_SCALE_DOWN_RULES, windowMs };
  return {
    service,
    replicas: Mode.Replicated.Replicas ?? 1,
    policy: { min, max, metrics, unsupportedMetrics: [], up, down },
  };
}
