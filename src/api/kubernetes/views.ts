import { formatSelector, type LabelSelector } from "../../model/kubernetes/index.ts";
import {
  asFields,
  asList,
  type Fields,
  getPath,
  omitFields,
} from "../../model/kubernetes/schema/index.ts";

/**
 * Converts between a stored object and the representation that clients read and write, such as a
 * `Scale`.
 */
export interface View {
  readonly apiVersion: string;
  readonly kind: string;
  present(stored: Fields): Fields;
  /**
   * Converts the view back to the stored object. Fields that the view does not have are copied from
   * `live`.
   */
  store(shown: Fields, live: Fields | undefined): Fields;
}

export function createIdentityView(apiVersion: string, kind: string): View {
  return { apiVersion, kind, present: (stored) => stored, store: (shown) => shown };
}

export const SCALE_VIEW: View = {
  apiVersion: "autoscaling/v1",
  kind: "Scale",
  present(stored) {
    const selector = asFields(getPath(stored, "spec.selector"));
    const labelSelector =
      stored["kind"] === "ReplicationController" ? { matchLabels: selector } : selector;
    const { name, namespace, uid, resourceVersion, creationTimestamp } = asFields(
      stored["metadata"],
    );
    return {
      apiVersion: this.apiVersion,
      kind: this.kind,
      metadata: { name, namespace, uid, resourceVersion, creationTimestamp },
      spec: { replicas: getPath(stored, "spec.replicas") },
      status: {
        replicas: getPath(stored, "status.replicas") ?? 0,
        selector: formatSelector(labelSelector as LabelSelector),
      },
    };
  },
  store: (scale, live) => ({
    ...live,
    spec: { ...asFields(live?.["spec"]), replicas: getPath(scale, "spec.replicas") ?? 0 },
  }),
};

/**
 * Presents a stored `autoscaling/v2` autoscaler as `autoscaling/v1`, which has only the CPU target.
 */
export const AUTOSCALER_V1_VIEW: View = {
  apiVersion: "autoscaling/v1",
  kind: "HorizontalPodAutoscaler",
  present(stored) {
    const cpu = asList(getPath(stored, "spec.metrics")).find(isCpuUtilization);
    const usage = asList(getPath(stored, "status.currentMetrics")).find(isCpuMetric);
    return {
      ...stored,
      apiVersion: this.apiVersion,
      spec: {
        ...omitFields(asFields(stored["spec"]), "metrics", "behavior"),
        targetCPUUtilizationPercentage: getPath(cpu, "resource.target.averageUtilization"),
      },
      status: {
        currentReplicas: 0,
        ...omitFields(asFields(stored["status"]), "currentMetrics", "conditions"),
        currentCPUUtilizationPercentage: getPath(usage, "resource.current.averageUtilization"),
      },
    };
  },
  store(shown, live) {
    const { targetCPUUtilizationPercentage: averageUtilization, ...spec } = asFields(shown["spec"]);
    const resource = { name: "cpu", target: { type: "Utilization", averageUtilization } };
    const metrics = [
      ...asList(getPath(live, "spec.metrics")).filter((metric) => !isCpuUtilization(metric)),
      ...(averageUtilization === undefined ? [] : [{ type: "Resource", resource }]),
    ];
    return {
      ...shown,
      apiVersion: "autoscaling/v2",
      spec: { ...spec, metrics, behavior: getPath(live, "spec.behavior") },
    };
  },
};

function isCpuMetric(metric: unknown): boolean {
  return getPath(metric, "resource.name") === "cpu";
}

function isCpuUtilization(metric: unknown): boolean {
  return isCpuMetric(metric) && getPath(metric, "resource.target.type") === "Utilization";
}
