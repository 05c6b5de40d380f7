import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField, getOwnEntry } from "../../../../lib/util/objects.ts";
import { listResources } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  DEFAULT_CLASS_ANNOTATION,
  formatTime,
  isResourceKind,
  type Job,
  type Kind,
  type PersistentVolumeClaim,
} from "../../../../model/kubernetes/index.ts";
import {
  decodeObject,
  getSchemaForKind,
  omitFields,
} from "../../../../model/kubernetes/schema/index.ts";
import { generateUuid } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { withForeignDefaultClass } from "../network/ingress-classes.ts";
import { withDefaultTolerations, withMetadata } from "../objects.ts";
import { getQosClass } from "../pod-status.ts";
import { listLimits, withDefaultResources } from "../quotas/limit-ranges.ts";
import { markExternalClass } from "../storage/external-provisioners.ts";
import type { RegistryContext } from "./context.ts";

/** Metadata that only the server sets. */
const SYSTEM_FIELDS = [
  "uid",
  "creationTimestamp",
  "generation",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
];
const KINDS_WITH_GENERATION: readonly Kind[] = [
  "CronJob",
  "CustomResourceDefinition",
  "DaemonSet",
  "Deployment",
  "Ingress",
  "IngressClass",
  "Job",
  "MutatingWebhookConfiguration",
  "NetworkPolicy",
  "Pod",
  "PodDisruptionBudget",
  "ReplicaSet",
  "ReplicationController",
  "StatefulSet",
  "ValidatingAdmissionPolicy",
  "ValidatingAdmissionPolicyBinding",
  "ValidatingWebhookConfiguration",
];
const INITIAL_PHASES: Partial<Record<Kind, string>> = {
  Namespace: "Active",
  PersistentVolume: "Pending",
  PersistentVolumeClaim: "Pending",
  Pod: "Pending",
};

/** Sets the fields that the server owns in a new object. */
export function prepareCreate(
  context: RegistryContext,
  view: WorkloadStateView,
  input: AnyKubeObject,
): AnyKubeObject {
  const metadata = {
    ...omitFields(input.metadata, ...SYSTEM_FIELDS),
    uid: generateUuid(context.platform.random),
    creationTimestamp: formatTime(context.platform.clock.wall()),
  };
  const object = withStatus({ ...input, metadata }, buildInitialStatus(input));
  switch (object.kind) {
    case "Ingress":
      return withForeignDefaultClass(object, view);
    case "Job":
      return withJobSelector(object);
    case "PersistentVolumeClaim":
      return withDefaultClass(object, view);
    case "Pod": {
      // The object has not been validated yet, so it may lack its spec.
      if (!object.spec?.containers) return object;
      const spec = withDefaultResources(object.spec, listLimits(view, object.metadata.namespace));
      const status = { ...object.status, qosClass: getQosClass(spec) };
      return { ...object, spec: withDefaultTolerations(spec), status };
    }
    case "StorageClass":
      return markExternalClass(object);
    default:
      return object;
  }
}

/** Copies the status and the server-managed fields from the stored object to the updated one. */
export function prepareUpdate(input: AnyKubeObject, before: AnyKubeObject): AnyKubeObject {
  const owned = Object.entries(before.metadata).filter(([key]) => SYSTEM_FIELDS.includes(key));
  const metadata = {
    ...omitFields(input.metadata, ...SYSTEM_FIELDS),
    ...Object.fromEntries(owned),
  };
  return withStatus({ ...input, metadata }, getNestedField(before, "status"));
}

export function prepareStatusUpdate(input: AnyKubeObject, before: AnyKubeObject): AnyKubeObject {
  const { managedFields } = input.metadata;
  const metadata = { ...before.metadata, ...(managedFields && { managedFields }) };
  return withStatus({ ...before, metadata }, getNestedField(input, "status"));
}

/**
 * Copies the labels and annotations from a write to a built-in kind's status, as Kubernetes does.
 * Keys that configure Kvorum keep their values. Returns `object` itself if nothing changes.
 */
export function withStatusMetadata(object: AnyKubeObject, input: AnyKubeObject): AnyKubeObject {
  const isReserved = ([key]: readonly [string, string]): boolean => key.startsWith("kvorum.");
  let result = object;
  for (const field of ["labels", "annotations"] as const) {
    const stored = object.metadata[field] ?? {};
    const merged = Object.fromEntries([
      ...Object.entries(input.metadata[field] ?? {}).filter((entry) => !isReserved(entry)),
      ...Object.entries(stored).filter(isReserved),
    ]);
    if (!deepEqual(merged, stored)) result = withMetadata(result, { [field]: merged });
  }
  return result;
}

/** Increments `generation` if the spec has changed. */
export function bumpGenerationIfSpecChanged(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): AnyKubeObject {
  if (!KINDS_WITH_GENERATION.includes(object.kind)) return object;
  // A Deployment's annotations are copied to its ReplicaSets, so they count as part of its spec.
  const paths =
    object.kind === "Deployment" ? ["spec", "metadata.annotations"] : ["spec", "webhooks"];
  if (paths.every((path) => deepEqual(getNestedField(object, path), getNestedField(before, path))))
    return object;
  const generation = (before?.metadata.generation ?? 0) + 1;
  return withMetadata(object, { generation });
}

export function withStatus(object: object, status: unknown): AnyKubeObject {
  const result: object = {
    ...omitFields(object, "status"),
    ...(status !== undefined && { status }),
  };
  return result as AnyKubeObject;
}

function buildInitialStatus({ apiVersion, kind }: AnyKubeObject): unknown {
  if (!isResourceKind(kind)) return undefined;
  const type = getSchemaForKind(apiVersion, kind).fields.get("status")?.type;
  if (type?.kind !== "struct") return undefined;
  return decodeObject({ phase: INITIAL_PHASES[kind] }, type).value;
}

/** Generates the selector and the labels that tie a job to its own pods. */
export function withJobSelector(job: Job): Job {
  const { metadata, spec } = job;
  if (spec.manualSelector === true) return job;
  const matchLabels = { "batch.kubernetes.io/controller-uid": metadata.uid };
  const labels = {
    ...spec.template.metadata?.labels,
    ...matchLabels,
    "batch.kubernetes.io/job-name": metadata.name,
    "controller-uid": metadata.uid,
    "job-name": metadata.name,
  };
  const template = { ...spec.template, metadata: { ...spec.template.metadata, labels } };
  return {
    ...job,
    metadata: { labels, ...metadata },
    spec: { ...spec, selector: { matchLabels }, template },
  };
}

function withDefaultClass(
  claim: PersistentVolumeClaim,
  view: WorkloadStateView,
): PersistentVolumeClaim {
  const [newest] = listResources(view.resources, "StorageClass")
    .filter(
      ({ object }) => getOwnEntry(object.metadata.annotations, DEFAULT_CLASS_ANNOTATION) === "true",
    )
    .toSorted((a, b) => b.createIndex - a.createIndex);
  if (newest === undefined) return claim;
  return { ...claim, spec: { storageClassName: newest.object.metadata.name, ...claim.spec } };
}
