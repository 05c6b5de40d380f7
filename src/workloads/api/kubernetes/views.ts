import { getNestedField } from "../../../lib/util/objects.ts";
import {
  formatSelector,
  type LabelSelector,
  NAMESPACE_FINALIZED_ANNOTATION,
} from "../../../model/kubernetes/index.ts";
import {
  getSchemaForKind,
  omitFields,
  type StructType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";

/**
 * Converts between a stored object and the representation that clients read and write, such as a
 * `Scale`.
 */
export interface ResourceView {
  readonly apiVersion: string;
  readonly kind: string;
  /** The schema of the representation. */
  readonly type: StructType;
  present(stored: UnstructuredObject): UnstructuredObject;
  /**
   * Converts the view back to the stored object. Fields that the view does not have are copied from
   * `live`.
   */
  store(shown: UnstructuredObject, live: UnstructuredObject | undefined): UnstructuredObject;
}

export function createPassThroughView(apiVersion: string, kind: string): ResourceView {
  const type = getSchemaForKind(apiVersion, kind);
  return { apiVersion, kind, type, present: (stored) => stored, store: (shown) => shown };
}

export const SCALE_VIEW: ResourceView = {
  apiVersion: "autoscaling/v1",
  kind: "Scale",
  type: getSchemaForKind("autoscaling/v1", "Scale"),
  present(stored) {
    const selector = toObjectOrEmpty(getNestedField(stored, "spec.selector"));
    const labelSelector =
      stored["kind"] === "ReplicationController" ? { matchLabels: selector } : selector;
    const { name, namespace, uid, resourceVersion, creationTimestamp } = toObjectOrEmpty(
      stored["metadata"],
    );
    return {
      apiVersion: this.apiVersion,
      kind: this.kind,
      metadata: { name, namespace, uid, resourceVersion, creationTimestamp },
      spec: { replicas: getNestedField(stored, "spec.replicas") },
      status: {
        replicas: getNestedField(stored, "status.replicas") ?? 0,
        selector: formatSelector(labelSelector as LabelSelector),
      },
    };
  },
  store: (scale, live) => ({
    ...live,
    spec: {
      ...toObjectOrEmpty(live?.["spec"]),
      replicas: getNestedField(scale, "spec.replicas") ?? 0,
    },
  }),
};

/**
 * Writes the finalizers of a namespace. If none is left, Kubernetes removes a terminating namespace
 * and strands its contents. Kvorum marks it instead, so that the controllers remove them first.
 */
export const FINALIZE_VIEW: ResourceView = {
  ...createPassThroughView("v1", "Namespace"),
  store(shown, live) {
    const listFinalizers = (object: unknown) =>
      toArrayOrEmpty(getNestedField(object, "spec.finalizers"));
    const metadata = toObjectOrEmpty(live?.["metadata"]);
    const { deletionTimestamp } = metadata;
    // A controller that removes only its own finalizer does not force the deletion.
    const isForced =
      deletionTimestamp !== undefined &&
      listFinalizers(shown).length === 0 &&
      listFinalizers(live).every((name) => name === "kubernetes");
    const annotations = {
      ...toObjectOrEmpty(metadata["annotations"]),
      ...(isForced && { [NAMESPACE_FINALIZED_ANNOTATION]: deletionTimestamp }),
    };
    const finalizers = getNestedField(shown, "metadata.finalizers");
    return { ...live, metadata: { ...metadata, annotations, finalizers }, spec: shown["spec"] };
  },
};

/**
 * Presents a stored `autoscaling/v2` autoscaler as `autoscaling/v1`, which has only the CPU target.
 */
export const AUTOSCALER_V1_VIEW: ResourceView = {
  apiVersion: "autoscaling/v1",
  kind: "HorizontalPodAutoscaler",
  type: getSchemaForKind("autoscaling/v1", "HorizontalPodAutoscaler"),
  present(stored) {
    const cpu = toArrayOrEmpty(getNestedField(stored, "spec.metrics")).find(isCpuUtilization);
    const usage = toArrayOrEmpty(getNestedField(stored, "status.currentMetrics")).find(isCpuMetric);
    return {
      ...stored,
      apiVersion: this.apiVersion,
      spec: {
        ...omitFields(toObjectOrEmpty(stored["spec"]), "metrics", "behavior"),
        targetCPUUtilizationPercentage: getNestedField(cpu, "resource.target.averageUtilization"),
      },
      status: {
        currentReplicas: 0,
        ...omitFields(toObjectOrEmpty(stored["status"]), "currentMetrics", "conditions"),
        currentCPUUtilizationPercentage: getNestedField(
          usage,
          "resource.current.averageUtilization",
        ),
      },
    };
  },
  store(shown, live) {
    const { targetCPUUtilizationPercentage: averageUtilization, ...spec } = toObjectOrEmpty(
      shown["spec"],
    );
    const resource = { name: "cpu", target: { type: "Utilization", averageUtilization } };
    const metrics = [
      ...toArrayOrEmpty(getNestedField(live, "spec.metrics")).filter(
        (metric) => !isCpuUtilization(metric),
      ),
      ...(averageUtilization === undefined ? [] : [{ type: "Resource", resource }]),
    ];
    return {
      ...shown,
      apiVersion: "autoscaling/v2",
      spec: { ...spec, metrics, behavior: getNestedField(live, "spec.behavior") },
    };
  },
};

function isCpuMetric(metric: unknown): boolean {
  return getNestedField(metric, "resource.name") === "cpu";
}

function isCpuUtilization(metric: unknown): boolean {
  return isCpuMetric(metric) && getNestedField(metric, "resource.target.type") === "Utilization";
}
