import type { Condition, KubeObject, Quantity, Time } from "./meta.ts";
import { parseQuantity } from "./quantity.ts";
import type { Deployment, ReplicaSet, ReplicationController, StatefulSet } from "./workloads.ts";

export interface HorizontalPodAutoscaler extends KubeObject<"HorizontalPodAutoscaler"> {
  readonly spec: {
    readonly scaleTargetRef: { readonly kind: string; readonly name: string };
    readonly minReplicas?: number;
    readonly maxReplicas: number;
    readonly metrics?: readonly HpaMetric[];
    readonly behavior?: {
      readonly scaleUp?: HpaScalingRules;
      readonly scaleDown?: HpaScalingRules;
    };
  };
  readonly status?: HpaStatus;
}

export interface HpaMetric {
  readonly type: string;
  readonly resource?: HpaResourceSource;
  readonly containerResource?: HpaResourceSource;
}

export interface HpaResourceSource {
  readonly name: string;
  readonly container?: string;
  readonly target?: HpaMetricValue & { readonly type: string };
}

interface HpaMetricValue {
  /** Average usage as a percentage of the pods' resource requests. */
  readonly averageUtilization?: number;
  readonly averageValue?: Quantity;
}

export interface HpaScalingRules {
  readonly stabilizationWindowSeconds?: number;
  readonly selectPolicy?: "Max" | "Min" | "Disabled";
  readonly policies?: readonly {
    readonly type: "Pods" | "Percent";
    readonly value: number;
    readonly periodSeconds: number;
  }[];
  readonly tolerance?: Quantity;
}

export interface HpaStatus {
  readonly currentReplicas?: number;
  readonly desiredReplicas: number;
  readonly lastScaleTime?: Time;
  readonly currentMetrics?: readonly HpaMetricStatus[];
  readonly conditions?: readonly Condition[];
}

export interface HpaMetricStatus {
  readonly type: string;
  readonly resource?: HpaResourceStatus;
  readonly containerResource?: HpaResourceStatus;
}

interface HpaResourceStatus {
  readonly name: string;
  readonly container?: string;
  readonly current: HpaMetricValue;
}

export type ScalableObject = Deployment | ReplicaSet | ReplicationController | StatefulSet;

export function isScalableKind(kind: string): kind is ScalableObject["kind"] {
  return ["Deployment", "ReplicaSet", "ReplicationController", "StatefulSet"].includes(kind);
}

/** The default metric, used if an autoscaler does not specify any metrics. */
export const DEFAULT_HPA_METRIC: HpaMetric = {
  type: "Resource",
  resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 80 } },
};

export function listHpaMetrics({
  metrics = [],
}: HorizontalPodAutoscaler["spec"]): readonly HpaMetric[] {
  return metrics.length > 0 ? metrics : [DEFAULT_HPA_METRIC];
}

/** A metric that Kvorum can measure. An `amount` is in cores or bytes. */
export interface SupportedHpaMetric {
  readonly resource: "cpu" | "memory";
  readonly container: string | undefined;
  readonly target: { readonly percent: number } | { readonly amount: number };
}

/** Decodes a CPU or memory metric. Returns `undefined` for any other metric. */
export function findSupportedMetric(metric: HpaMetric): SupportedHpaMetric | undefined {
  const source = metric.resource ?? metric.containerResource;
  if (source?.name !== "cpu" && source?.name !== "memory") return undefined;
  const { averageUtilization: percent = 0, averageValue = "0" } = source.target ?? {};
  const amount = parseQuantity(averageValue) ?? 0;
  if (percent <= 0 && amount <= 0) return undefined;
  const target = amount > 0 ? { amount } : { percent };
  return { resource: source.name, container: source.container, target };
}
