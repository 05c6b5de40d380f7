import {
  DEFAULT_SCALING_TOLERANCE,
  findUtilizationBaseline,
  getResourceAmount,
  getServiceOptions,
  SERVICE_OPTION_LABELS as LABELS,
  resolveAutoscalingTarget,
  type ScalingResource,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { createBadRequestError } from "../errors.ts";

const TARGET_OPTIONS = { cpu: "autoscaleCpu", memory: "autoscaleMemory" } as const;
const RESOURCES: readonly ScalingResource[] = ["cpu", "memory"];

/** Rejects an invalid combination of autoscaling labels, and returns warnings. */
export function checkAutoscaling(view: WorkloadStateView, spec: ServiceSpec): readonly string[] {
  const options = getServiceOptions(spec.Labels);
  const { autoscaleMin, autoscaleMax, autoscaleCpu, autoscaleMemory, autoscaleWindowMs } = options;
  const hasTarget = (autoscaleCpu ?? autoscaleMemory) !== undefined;
  if (!hasTarget && (autoscaleMin ?? autoscaleMax ?? autoscaleWindowMs) === undefined) return [];
  if (spec.Mode.Replicated === undefined)
    throw createBadRequestError(
      "only replicated services can autoscale, not global services or jobs",
    );
  if (autoscaleMax === undefined)
    throw createBadRequestError(
      `autoscaling needs the maximum number of replicas: set ${LABELS.autoscaleMax}`,
    );
  if ((autoscaleMin ?? 1) > autoscaleMax)
    throw createBadRequestError(
      `${LABELS.autoscaleMin} must not be greater than ${LABELS.autoscaleMax}`,
    );
  if (!hasTarget)
    throw createBadRequestError(
      `autoscaling needs a target: set ${LABELS.autoscaleCpu} or ${LABELS.autoscaleMemory}`,
    );
  return RESOURCES.flatMap((resource) => checkTarget(view, spec, resource));
}

function checkTarget(
  view: WorkloadStateView,
  { Labels, TaskTemplate }: ServiceSpec,
  resource: ScalingResource,
): readonly string[] {
  const target = getServiceOptions(Labels)[TARGET_OPTIONS[resource]];
  if (target === undefined) return [];
  const name = LABELS[TARGET_OPTIONS[resource]];
  const label = `${name}=${Labels[name]}`;
  const amount = resolveAutoscalingTarget(
    target,
    findUtilizationBaseline(TaskTemplate, resource)?.amount,
  );
  if (amount === undefined)
    throw createBadRequestError(
      `${label} is a percentage, but the service has no ${resource} reservation or limit; set one, or use an absolute amount`,
    );
  const limit = getResourceAmount(TaskTemplate.Resources?.Limits, resource);
  const ceiling = limit ?? findLargestCapacity(view, resource);
  if (ceiling === 0 || amount * (1 + DEFAULT_SCALING_TOLERANCE) < ceiling) return [];
  const cause = limit === undefined ? "the capacity of the largest node" : "the service's limit";
  return [`Label ${label} never adds replicas: ${cause} keeps a task from exceeding it by 10%`];
}

function findLargestCapacity({ nodes }: WorkloadStateView, resource: ScalingResource): number {
  let largest = 0;
  for (const [, { description }] of nodes.entries())
    largest = Math.max(largest, getResourceAmount(description?.Resources, resource) ?? 0);
  return largest;
}

/**
 * Replaces the requested replica count of an autoscaled service with the stored count, clamped to
 * the autoscaling bounds. Otherwise a redeployment, which looks the same as manual scaling, would
 * reset the count. Scaling to or from 0 replicas still takes effect.
 */
export function retainAutoscaledReplicas(
  spec: ServiceSpec,
  stored?: ServiceSpec,
): { readonly spec: ServiceSpec; readonly warnings: readonly string[] } {
  const { autoscaleMin = 1, autoscaleMax } = getServiceOptions(spec.Labels);
  const { Replicated } = spec.Mode;
  if (autoscaleMax === undefined || Replicated === undefined || Replicated.Replicas === 0)
    return { spec, warnings: [] };
  const current = stored?.Mode.Replicated && (stored.Mode.Replicated.Replicas ?? 1);
  const preferred = current || (Replicated.Replicas ?? 1);
  const Replicas = Math.min(Math.max(preferred, autoscaleMin), autoscaleMax);
  // Do not warn if a new service requests 1 replica, because Docker sends 1 when the user specifies
  // no count.
  const isOverridden = (Replicated.Replicas ?? Replicas) !== Replicas;
  const isDefault = stored === undefined && Replicated.Replicas === 1;
  const warning = `Service ${spec.Name} autoscales, so its replica count is ${Replicas}, not ${Replicated.Replicas}; to change it, set ${LABELS.autoscaleMin} or ${LABELS.autoscaleMax}`;
  return {
    spec: { ...spec, Mode: { Replicated: { Replicas } } },
    warnings: isOverridden && !isDefault ? [warning] : [],
  };
}
