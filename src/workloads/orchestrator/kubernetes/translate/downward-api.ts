import { getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  type FieldSelector,
  listContainers,
  type PodTemplateSpec,
  parseQuantity,
  type ResourceFieldSelector,
} from "../../../../model/kubernetes/index.ts";
import {
  type EnvSource,
  type FileSource,
  formatMetadataFile,
  type TaskField,
} from "../../../../model/workload/index.ts";

/** A pod template and the namespace in which it runs. */
export interface PodContext extends PodTemplateSpec {
  readonly namespace: string;
  /** The UID of a standalone pod. That of a controller's pod is derived from its task's ID. */
  readonly uid?: string | undefined;
}

const METADATA_PATH = /^metadata\.(labels|annotations)(?:\['(.*)'\])?$/;

const TASK_FIELDS: Readonly<Record<string, TaskField>> = {
  "metadata.name": "name",
  "metadata.labels['batch.kubernetes.io/job-completion-index']": "ordinal",
  "metadata.labels['apps.kubernetes.io/pod-index']": "ordinal",
  "metadata.labels['statefulset.kubernetes.io/pod-name']": "name",
  "metadata.annotations['batch.kubernetes.io/job-completion-index']": "ordinal",
  "spec.nodeName": "node-name",
  "status.hostIP": "node-address",
  "status.hostIPs": "node-address",
  "status.podIP": "address",
  "status.podIPs": "address",
};

/** Maps each limit to the node capacity that applies if it is unset. `scale` converts units. */
const NODE_RESOURCES: Readonly<
  Record<string, { readonly name: "NanoCPUs" | "MemoryBytes"; readonly scale: number }>
> = {
  "limits.cpu": { name: "NanoCPUs", scale: 1e9 },
  "limits.memory": { name: "MemoryBytes", scale: 1 },
};

/**
 * Resolves a downward API `fieldRef` to a literal value. If the value is known only at run time,
 * returns the task field from which the node reads it.
 */
export function resolveFieldRef(
  pod: PodContext,
  { fieldPath }: FieldSelector,
): Pick<EnvSource, "Value" | "Field" | "AsUid"> {
  if (fieldPath === "metadata.uid")
    return pod.uid === undefined ? { Field: "id", AsUid: true } : { Value: pod.uid };
  const field = getOwnEntry(TASK_FIELDS, fieldPath);
  if (field !== undefined) return { Field: field };
  if (fieldPath === "metadata.namespace") return { Value: pod.namespace };
  if (fieldPath === "spec.serviceAccountName")
    return { Value: pod.spec.serviceAccountName ?? "default" };
  const [, mapName, key] = METADATA_PATH.exec(fieldPath) ?? [];
  const map = (mapName === "labels" ? pod.metadata?.labels : pod.metadata?.annotations) ?? {};
  return { Value: key === undefined ? formatMetadataFile(map) : (getOwnEntry(map, key) ?? "") };
}

/** Resolves the `fieldRef` of a file, which follows changes to the pod's labels and annotations. */
export function resolveFileFieldRef(
  pod: PodContext,
  selector: FieldSelector,
): Omit<FileSource, "Path" | "Mode"> {
  const initial = resolveFieldRef(pod, selector);
  const [, mapName, key] = METADATA_PATH.exec(selector.fieldPath) ?? [];
  if (mapName === undefined || initial.Field !== undefined) return initial;
  const Metadata = mapName === "labels" ? "labels" : "annotations";
  return { ...initial, Metadata, ...(key !== undefined && { Key: key }) };
}

/**
 * Returns the value of a `resourceFieldRef`, rounded up. Returns 0 if the referenced request or
 * limit is not set.
 */
export function resolveResourceFieldRef(
  pod: PodContext,
  selector: ResourceFieldSelector,
  defaultContainer = "",
): string {
  const { containerName = defaultContainer, resource, divisor = "1" } = selector;
  const { resources } = listContainers(pod.spec).find(({ name }) => name === containerName) ?? {};
  const [kind, name = ""] = resource.split(".");
  const amounts = { ...resources?.limits, ...(kind === "requests" && resources?.requests) };
  const toMillis = (quantity: string): number => Math.round((parseQuantity(quantity) ?? 0) * 1000);
  return String(
    Math.ceil(toMillis(getOwnEntry(amounts, name) ?? "0") / (toMillis(divisor) || 1000)),
  );
}

/**
 * Resolves a `resourceFieldRef` of an environment variable. A CPU or memory limit that is not set
 * resolves to the capacity of the pod's node.
 */
export function resolveResourceVariable(
  pod: PodContext,
  selector: ResourceFieldSelector,
  defaultContainer: string,
): Pick<EnvSource, "Value" | "NodeResource"> {
  const value = resolveResourceFieldRef(pod, selector, defaultContainer);
  const divisor = parseQuantity(selector.divisor ?? "1") || 1;
  const capacity = getOwnEntry(NODE_RESOURCES, selector.resource);
  if (value !== "0" || capacity === undefined) return { Value: value };
  const scaled = Math.round(divisor * capacity.scale);
  const Divisor = Math.min(Math.max(scaled, 1), Number.MAX_SAFE_INTEGER);
  return { Value: value, NodeResource: { Name: capacity.name, Divisor } };
}
