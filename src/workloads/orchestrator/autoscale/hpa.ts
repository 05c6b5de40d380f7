import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getResource, listResources } from "../../../model/index.ts";
import {
  type Condition,
  canonicalizeQuantity,
  findSupportedMetric,
  formatTime,
  type HorizontalPodAutoscaler,
  type HpaMetric,
  type HpaMetricStatus,
  type HpaScalingRules,
  type HpaStatus,
  isScalableKind,
  listHpaMetrics,
  type ManagedFieldsEntry,
  type PodSpec,
  parseQuantity,
  type ScalableObject,
} from "../../../model/kubernetes/index.ts";
import { omitFields, toObjectOrEmpty } from "../../../model/kubernetes/schema/index.ts";
import {
  getResourceAmount,
  type ScalingResource,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { ChangeBatch } from "../kubernetes/change-batch.ts";
import { recordEvent, recordWarning } from "../kubernetes/events.ts";
import { ObjectEditor } from "../kubernetes/object-editor.ts";
import {
  isTerminating,
  setConditionTransitionTimes,
  toConditionStatus,
} from "../kubernetes/objects.ts";
import { toResources } from "../kubernetes/translate/units.ts";
import type { ScalingDecision } from "./decide.ts";
import { describeMetricReading, describeScalingReason } from "./describe.ts";
import {
  DEFAULT_SCALE_DOWN_RULES,
  DEFAULT_SCALE_UP_RULES,
  type ScalingMetric,
  type ScalingPolicy,
  type ScalingRules,
} from "./policy.ts";
import type { MetricReading } from "./recommend.ts";
import type { ScalingTarget } from "./targets.ts";

/** Minimum time between status writes of a HorizontalPodAutoscaler if only its metrics changed. */
const HPA_STATUS_UPDATE_INTERVAL_MS = 15_000;

const KIND = "HorizontalPodAutoscaler";

/**
 * The field manager name under which the autoscaler writes `spec.replicas`. Kubernetes tools expect
 * this name.
 */
const FIELD_MANAGER = "kube-controller-manager";

const SELECTIONS = { Max: "max", Min: "min", Disabled: "disabled" } as const;

/** Converts HorizontalPodAutoscalers to scaling targets, and writes their status and events. */
export class HpaReconciler {
  readonly #context: OrchestratorContext;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /**
   * Returns one reconcile function per HorizontalPodAutoscaler. Each function re-reads the store,
   * because the state may change while earlier functions run.
   */
  listSteps(scale: (target: ScalingTarget) => Promise<void>): readonly (() => Promise<void>)[] {
    const { resources, services } = this.#context.view();
    const hpas = listResources(resources, KIND).map(({ object }) => object);
    const serviceIds = new Map<string | undefined, string>();
    for (const [id, { spec }] of services.entries()) serviceIds.set(spec.Owner?.Uid, id);
    const counts = new Map<string, number>();
    for (const key of hpas.map(getTargetKey)) counts.set(key, (counts.get(key) ?? 0) + 1);

    return hpas.map(({ metadata }) => async () => {
      const pass = this.#createPass(metadata.namespace ?? "");
      const hpa = pass.get(KIND, metadata.name);
      if (hpa === undefined || isTerminating(hpa)) return;
      const { kind, name } = hpa.spec.scaleTargetRef;
      if (!isScalableKind(kind))
        return this.#reportFailure(pass, hpa, `objects of kind ${kind} cannot be scaled`);
      const object = pass.get(kind, name);
      if (object === undefined || isTerminating(object))
        return this.#reportFailure(pass, hpa, `${kind} "${name}" not found`);
      const service = pass.view.services.get(serviceIds.get(object.metadata.uid) ?? "");
      if (service === undefined)
        return this.#reportFailure(pass, hpa, `${kind} "${name}" runs no pods of its own`);
      const hasConflict = (counts.get(getTargetKey(hpa)) ?? 0) > 1;
      await scale({ ...buildTarget(pass, hpa, object, service), hasConflict });
    });
  }

  #createPass(namespace: string): ObjectEditor {
    const { clock, random } = this.#context.platform;
    const view = this.#context.view();
    return new ObjectEditor(new ChangeBatch({ view, now: clock.wall(), random }), namespace);
  }

  async #reportFailure(
    pass: ObjectEditor,
    hpa: HorizontalPodAutoscaler,
    message: string,
  ): Promise<void> {
    pass.put({ ...hpa, status: buildFailedHpaStatus(hpa, message, pass.now) });
    recordWarning(pass, hpa, "FailedGetScale", message);
    const changes = pass.batch.listChanges();
    if (changes.length > 0) await this.#context.write(changes, { atomic: true });
  }
}

function getTargetKey({ metadata, spec }: HorizontalPodAutoscaler): string {
  return `${metadata.namespace}/${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`;
}

function buildTarget(
  pass: ObjectEditor,
  hpa: HorizontalPodAutoscaler,
  object: ScalableObject,
  service: ServiceRow,
): ScalingTarget {
  const policy = toScalingPolicy(hpa, object.spec.template.spec);
  return {
    service,
    replicas: object.spec.replicas,
    policy,
    listChanges(decision) {
      if (decision.replicas !== decision.current) {
        pass.put(withReplicas(object, decision.replicas, pass.now));
        const message = `New size: ${decision.replicas}; reason: ${describeScalingReason(decision, policy).Text}`;
        recordEvent(pass, hpa, { type: "Normal", reason: "SuccessfulRescale", message });
      }
      stageStatus(pass, hpa, decision, policy);
      return pass.batch.listChanges();
    },
  };
}

function stageStatus(
  pass: ObjectEditor,
  hpa: HorizontalPodAutoscaler,
  decision: ScalingDecision,
  policy: ScalingPolicy,
): void {
  const status = buildHpaStatus(hpa, decision, policy, pass.now);
  const row = getResource(pass.view.resources, KIND, pass.namespace, hpa.metadata.name);
  const isFresh = Math.abs(pass.now - (row?.updatedAt ?? 0)) < HPA_STATUS_UPDATE_INTERVAL_MS;
  if (!isFresh || !differsOnlyInMetrics(hpa.status, status)) pass.put({ ...hpa, status });
}

/**
 * Sets the replica count as a write to the `scale` subresource does. The autoscaler becomes the
 * owner of the field, so a server-side apply that omits the field does not reset it.
 */
function withReplicas<T extends ScalableObject>(object: T, replicas: number, now: number): T {
  const { apiVersion, metadata, spec } = object;
  const own = {
    manager: FIELD_MANAGER,
    operation: "Update",
    apiVersion,
    time: formatTime(now),
    fieldsType: "FieldsV1",
    fieldsV1: { "f:spec": { "f:replicas": {} } },
    subresource: "scale",
  };
  const managedFields = [...(metadata.managedFields ?? []).flatMap(releaseReplicas), own];
  return {
    ...object,
    metadata: { ...metadata, generation: (metadata.generation ?? 0) + 1, managedFields },
    spec: { ...spec, replicas },
  };
}

/**
 * Removes `spec.replicas` from a `managedFields` entry. Returns an empty list if the entry has no
 * other fields.
 */
function releaseReplicas(entry: ManagedFieldsEntry): readonly ManagedFieldsEntry[] {
  const fields = toObjectOrEmpty(entry.fieldsV1);
  const spec = omitFields(toObjectOrEmpty(fields["f:spec"]), "f:replicas");
  const fieldsV1 =
    Object.keys(spec).length > 0 ? { ...fields, "f:spec": spec } : omitFields(fields, "f:spec");
  return Object.keys(fieldsV1).length > 0 ? [{ ...entry, fieldsV1 }] : [];
}

/**
 * Converts a HorizontalPodAutoscaler to a scaling policy. `pod` is the pod spec of the workload
 * that it scales.
 */
function toScalingPolicy({ spec }: HorizontalPodAutoscaler, pod: PodSpec): ScalingPolicy {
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

type Verdict = readonly [holds: boolean, reason: string, message: string];

/**
 * Builds a HorizontalPodAutoscaler's status from a scaling decision. The condition reasons match
 * Kubernetes.
 */
function buildHpaStatus(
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
function buildFailedHpaStatus(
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

function differsOnlyInMetrics(before: HpaStatus | undefined, after: HpaStatus): boolean {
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
