import { createHash } from "node:crypto";
import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { isRecord, sortKeys } from "../../../lib/util/objects.ts";
import { listDefinitions, type ResourceRow } from "../../../model/index.ts";
import {
  type Condition,
  type Event,
  formatTime,
  getDefinedKind,
  type Job,
  KIND_NAMES,
  type Kind,
  type KubeObject,
  type ObjectMeta,
  type OwnerReference,
  type PodSpec,
  parseTime,
  RESOURCE_KINDS,
} from "../../../model/kubernetes/index.ts";
import type { ObjectOwner } from "../../../model/workload/index.ts";
import { EVENT_TTL_MS } from "./limits.ts";

const HASH_LENGTH = 10;
const TOLERATED_TAINTS = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];

/** The namespaces that cannot be deleted. */
export const PERMANENT_NAMESPACES = ["default", "kube-system", "kube-public"];
const NAMESPACED_KINDS = KIND_NAMES.filter((kind) => RESOURCE_KINDS[kind].namespaced);

/** Returns the built-in and custom kinds that a namespace can contain. */
export function listNamespacedKinds(resources: TreeView<ResourceRow>): readonly Kind[] {
  const namespaced = listDefinitions(resources).filter(({ spec }) => spec.scope === "Namespaced");
  return [...NAMESPACED_KINDS, ...namespaced.map(getDefinedKind)];
}

/** Returns a short digest of a JSON value that does not depend on the order of its keys. */
export function hashValue(value: unknown): string {
  return createHash("sha256").update(toCanonicalJson(value)).digest("hex").slice(0, HASH_LENGTH);
}

/** Encodes a value with sorted keys, so that equal values have the same text. */
export function toCanonicalJson(value: unknown): string {
  return JSON.stringify(value, (_key, field: unknown) =>
    isRecord(field) ? sortKeys(field) : field,
  );
}

/**
 * Returns the namespace-qualified name of a secret, config, volume or route. It contains a slash,
 * so it cannot collide with a name that a Docker client chooses.
 */
export function qualifyName(namespace: string, name: string): string {
  return `${namespace}/${name}`;
}

export function toObjectOwner({ kind, metadata }: KubeObject): ObjectOwner {
  return { FrontEnd: "kubernetes", Kind: kind, Name: metadata.name, Uid: metadata.uid };
}

export function toControllerReference({ apiVersion, kind, metadata }: KubeObject): OwnerReference {
  const { name, uid } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

export function findController({ metadata }: KubeObject): OwnerReference | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

export function isTerminating({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

export function withMetadata<T extends KubeObject>(object: T, fields: Partial<ObjectMeta>): T {
  return { ...object, metadata: { ...object.metadata, ...fields } };
}

export function withAnnotation<T extends KubeObject>(object: T, key: string, value: string): T {
  return withMetadata(object, { annotations: { ...object.metadata.annotations, [key]: value } });
}

/** Removes an annotation, and the `annotations` field if it was the last one. */
export function withoutAnnotation<T extends KubeObject>(object: T, key: string): T {
  const { annotations: all = {}, ...metadata } = object.metadata;
  const { [key]: value, ...annotations } = all;
  if (value === undefined) return object;
  const hasOthers = Object.keys(annotations).length > 0;
  return { ...object, metadata: { ...metadata, ...(hasOthers && { annotations }) } };
}

export function withOwners<T extends KubeObject>(object: T, owners: OwnerReference[] = []): T {
  const { ownerReferences: _previous, ...metadata } = object.metadata;
  return { ...object, metadata: owners[0] ? { ...metadata, ownerReferences: owners } : metadata };
}

/** Adds a finalizer, unless the object has it or is already terminating. */
export function withFinalizer<T extends KubeObject>(object: T, name: string): T {
  const { finalizers = [] } = object.metadata;
  if (finalizers.includes(name) || isTerminating(object)) return object;
  return withMetadata(object, { finalizers: [...finalizers, name] });
}

export function withoutFinalizer<T extends KubeObject>(object: T, name: string): T {
  const { finalizers = [], ...metadata } = object.metadata;
  const others = finalizers.filter((finalizer) => finalizer !== name);
  return { ...object, metadata: { ...metadata, ...(others.length > 0 && { finalizers: others }) } };
}

/** Adds the tolerations that clients expect on every pod. Nodes have no taints to tolerate. */
export function withDefaultTolerations(spec: PodSpec): PodSpec {
  const { tolerations = [] } = spec;
  const evictions = tolerations.filter(({ effect }) => !effect || effect === "NoExecute");
  const missing = TOLERATED_TAINTS.filter((taint) =>
    evictions.every(({ key }) => key && key !== taint),
  );
  const rule = { operator: "Exists", effect: "NoExecute", tolerationSeconds: 300 };
  return { ...spec, tolerations: [...tolerations, ...missing.map((key) => ({ key, ...rule }))] };
}

export function findCondition(
  conditions: readonly Condition[] | undefined,
  type: string,
): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}

/** Returns the condition that ended a job, if it has ended. */
export function findJobOutcome({ status }: Job): Condition | undefined {
  return (
    findCondition(status?.conditions, "Complete") ?? findCondition(status?.conditions, "Failed")
  );
}

/** Sets the transition time of each condition, keeping it if the status has not changed. */
export function setConditionTransitionTimes(
  conditions: readonly Condition[],
  previous: readonly Condition[] | undefined,
  now: number,
): readonly Condition[] {
  return conditions.map((condition) => {
    const before = findCondition(previous, condition.type);
    const retained = before?.status === condition.status ? before.lastTransitionTime : undefined;
    return { ...condition, lastTransitionTime: retained ?? formatTime(now) };
  });
}

/**
 * Returns the `conditions` field of a status: the controller's own, followed by those of other
 * writers. `optionalTypes` lists the controller's types that may be absent from `own`.
 */
export function mergeConditions(
  own: readonly Condition[],
  previous: { readonly conditions?: readonly Condition[] } | undefined,
  optionalTypes: readonly string[],
  now: number,
): { readonly conditions?: readonly Condition[] } {
  const stored = previous?.conditions ?? [];
  const foreign = stored.filter(
    ({ type }) => !optionalTypes.includes(type) && !findCondition(own, type),
  );
  const conditions = [...setConditionTransitionTimes(own, stored, now), ...foreign];
  return conditions.length > 0 ? { conditions } : {};
}

export function toConditionStatus(holds: boolean): "True" | "False" {
  return holds ? "True" : "False";
}

/** Omits the counters that are zero, as Kubernetes does for optional status fields. */
export function omitZeroCounters<T extends Record<string, number>>(counters: T): Partial<T> {
  return Object.fromEntries(
    Object.entries(counters).filter(([, count]) => count > 0),
  ) as Partial<T>;
}

/** Returns the Unix time in milliseconds at which an event expires. */
export function getEventExpiry({ lastTimestamp, metadata }: Event): number {
  const time = parseTime(lastTimestamp ?? "") || parseTime(metadata.creationTimestamp);
  return Math.max(0, time + EVENT_TTL_MS);
}
