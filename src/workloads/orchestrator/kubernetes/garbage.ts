import { findDefinition } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  CLAIM_FINALIZER,
  CLAIM_RETENTION_FINALIZER,
  findPodSpec,
  getResourceInfo,
  isCustomKind,
  isResourceKind,
  type Kind,
  NAMESPACE_FINALIZED_ANNOTATION,
  type OwnerReference,
  splitApiVersion,
} from "../../../model/kubernetes/index.ts";
import { admitDeletion } from "./admitted-deletions.ts";
import {
  findController,
  isTerminating,
  withFinalizer,
  withOwners,
  withoutFinalizer,
} from "./objects.ts";
import { isDeploymentRevision } from "./orphans.ts";
import { hasOperatorPolicy } from "./pod-security/policy.ts";
import { isControllerCreatedPod } from "./pod-tasks.ts";
import { hasOperatorLimit } from "./quotas/ownership.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES, ROW_INDEXES, TOPICS } from "./topics.ts";

/** Bounds the search for a cycle of owners, which does not yield. */
const MAX_OWNER_CYCLE_LENGTH = 100;

export const PROPAGATION_FINALIZERS = ["orphan", "foregroundDeletion"];
const OWN_FINALIZERS = [...PROPAGATION_FINALIZERS, CLAIM_FINALIZER, CLAIM_RETENTION_FINALIZER];
const GENERATED_KINDS: readonly Kind[] = ["ControllerRevision", "Endpoints", "EndpointSlice"];

/**
 * Deletes the object if its owners are gone or its namespace or definition is terminating, and
 * carries out its part of orphan and foreground deletions.
 */
export function collectGarbage(pass: ReconcileContext): void {
  const kind = pass.batch.get(pass.id)?.kind;
  // A Node exists as long as its member does, whatever its owners are.
  if (kind === undefined || kind === "Node") return;
  if (isNamespaceTerminating(pass) && isStillGuarding(pass)) return;
  for (const step of [
    followDefinition,
    followNamespace,
    followOwners,
    dropForeignFinalizers,
    finalize,
  ]) {
    const object = pass.batch.get(pass.id);
    if (object !== undefined) step(pass, object);
  }
}

export function isNamespaceTerminating(pass: ReconcileContext): boolean {
  // No subscription is needed: when a namespace starts terminating, its contents are queued.
  const namespace = pass.peek("Namespace", pass.namespace);
  return namespace !== undefined && isTerminating(namespace);
}

/**
 * Reports whether the object restricts access to something that still exists in its namespace. A
 * NetworkPolicy waits for tasks, because the containers of a force-deleted pod outlive its object.
 * An Ingress waits for Services, or a broader rule of another Ingress would serve its paths.
 */
function isStillGuarding(pass: ReconcileContext): boolean {
  if (pass.kind !== "NetworkPolicy" && pass.kind !== "Ingress") return false;
  const key =
    pass.kind === "NetworkPolicy"
      ? ROW_INDEXES.running(pass.namespace)
      : INDEXES.kind("Service", pass.namespace);
  pass.subscribe(key);
  return pass.index.members.count(key) > 0;
}

function followDefinition(pass: ReconcileContext, object: AnyKubeObject): void {
  if (!isCustomKind(object.kind)) return;
  // No subscription is needed: when a definition is deleted, its objects are queued.
  const definition = findDefinition(pass.view.resources, object.kind);
  // Without a definition, no client can reach the object to remove its finalizers.
  if (definition === undefined) pass.remove(object);
  // Kubernetes does not ask webhooks here either.
  else if (isTerminating(definition)) pass.delete(object);
}

function followNamespace(pass: ReconcileContext, object: AnyKubeObject): void {
  if (object.kind === "Namespace" || !isNamespaceTerminating(pass)) return;
  if (!isMaintainedByController(pass, object) && mayCollect(pass, object)) pass.delete(object);
}

/** Reports whether the object is owned by a live workload or Service that would recreate it. */
function isMaintainedByController(pass: ReconcileContext, object: AnyKubeObject): boolean {
  const reference = findController(object);
  if (reference === undefined || !(mirrorsTasks(object) || GENERATED_KINDS.includes(object.kind)))
    return false;
  const kind = findOwnerKind(pass, reference);
  const owner: AnyKubeObject | undefined = kind && pass.getSpec(kind, reference.name);
  if (owner?.metadata.uid !== reference.uid || isTerminating(owner)) return false;
  return kind === "Service" || (kind !== "Pod" && findPodSpec(owner) !== undefined);
}

/** Reports whether an object only describes the tasks of a workload, which stop with it. */
function mirrorsTasks(object: AnyKubeObject): boolean {
  return object.kind === "Pod" ? isControllerCreatedPod(object) : isDeploymentRevision(object);
}

function mayCollect(pass: ReconcileContext, object: AnyKubeObject): boolean {
  return mirrorsTasks(object) || admitDeletion(pass, object);
}

function followOwners(pass: ReconcileContext, object: AnyKubeObject): void {
  const { ownerReferences: references = [], name } = object.metadata;
  const states = references.map((reference) => getOwnerState(pass, object, reference));
  // A tenant can delete these kinds of owners, but not a namespace that an operator has restricted.
  const isProtected =
    object.kind === "Namespace" &&
    (hasOperatorPolicy(object) || hasOperatorLimit(pass.view, name)) &&
    references.some(({ kind }) => kind === "Namespace" || kind === "PersistentVolume");
  const isKept = isProtected || states.includes("present");
  // An object that another owner keeps must not hold back a foreground deletion. Pods and
  // revisions keep their references, because their tasks belong to the workload.
  const dropsOthers = isKept && object.kind !== "Pod" && !isDeploymentRevision(object);
  const ownerReferences = references.filter((_, at) =>
    dropsOthers ? states[at] === "present" : states[at] !== "orphaning",
  );
  if (ownerReferences.length < references.length) pass.put(withOwners(object, ownerReferences));
  else if (states.length > 0 && !isKept && mayCollect(pass, object)) {
    const waits =
      states.includes("waiting") &&
      !isTerminating(object) &&
      hasDependents(pass, object, "allDependents");
    // A foreground deletion cascades to the dependents of this object.
    pass.delete(waits ? withFinalizer(object, "foregroundDeletion") : object);
  }
}

/** Stops waiting for other controllers once a client has finalized the terminating namespace. */
function dropForeignFinalizers(pass: ReconcileContext, object: AnyKubeObject): void {
  if (object.kind === "Namespace" || !isTerminating(object) || !isNamespaceTerminating(pass))
    return;
  const foreign =
    object.metadata.finalizers?.filter((name) => !OWN_FINALIZERS.includes(name)) ?? [];
  if (foreign.length === 0) return;
  const { annotations, deletionTimestamp } =
    pass.getSpec("Namespace", pass.namespace)?.metadata ?? {};
  if (annotations?.[NAMESPACE_FINALIZED_ANNOTATION] === deletionTimestamp)
    pass.put(foreign.reduce(withoutFinalizer, object));
}

/**
 * Completes an orphan deletion once no object refers to the deleted one, and a foreground deletion
 * once no reference has `blockOwnerDeletion`.
 */
function finalize(pass: ReconcileContext, object: AnyKubeObject): void {
  if (!isTerminating(object)) return;
  const { finalizers = [] } = object.metadata;
  const propagates = finalizers.some((name) => PROPAGATION_FINALIZERS.includes(name));
  const awaited = finalizers.includes("orphan") ? "allDependents" : "blockingDependents";
  const waits = propagates && hasDependents(pass, object, awaited);
  if (waits && !waitsForItself(pass, object)) return;
  const finalized = PROPAGATION_FINALIZERS.reduce(withoutFinalizer, object);
  pass.put(finalized);
  pass.delete(finalized);
}

/** Reports whether an object is part of a cycle of foreground deletions that block each other. */
function waitsForItself(pass: ReconcileContext, object: AnyKubeObject): boolean {
  const blocked = new Set([object]);
  for (const dependent of blocked) {
    for (const reference of dependent.metadata.ownerReferences ?? []) {
      if (!reference.blockOwnerDeletion || getOwnerState(pass, dependent, reference) !== "waiting")
        continue;
      if (reference.uid === object.metadata.uid) return true;
      const kind = findOwnerKind(pass, reference);
      const owner = kind && pass.peek(kind, reference.name);
      if (owner !== undefined && blocked.size < MAX_OWNER_CYCLE_LENGTH) blocked.add(owner);
    }
  }
  return false;
}

function hasDependents(
  pass: ReconcileContext,
  { metadata }: AnyKubeObject,
  index: "allDependents" | "blockingDependents",
): boolean {
  const key = INDEXES[index](metadata.uid);
  for (const id of pass.index.members.get(key)) {
    const [kind, namespace] = id.split("/");
    if (kind === "Node" || (metadata.namespace ?? namespace) !== namespace) continue;
    pass.subscribe(key);
    return true;
  }
  return false;
}

function getOwnerState(
  pass: ReconcileContext,
  dependent: AnyKubeObject,
  reference: OwnerReference,
): "present" | "orphaning" | "waiting" | "gone" {
  const kind = findOwnerKind(pass, reference);
  // An owner that cannot be looked up counts as present, so that its dependents are kept.
  if (kind === undefined) return "present";
  if (getResourceInfo(kind).namespaced && dependent.metadata.namespace === undefined)
    return "present";
  const owner = pass.getSpec(kind, reference.name);
  if (owner?.metadata.uid !== reference.uid) return "gone";
  const finalizers = isTerminating(owner) ? (owner.metadata.finalizers ?? []) : [];
  if (finalizers.includes("orphan")) return "orphaning";
  return finalizers.includes("foregroundDeletion") ? "waiting" : "present";
}

/** Returns the kind under which an owner is stored, or `undefined` if no such kind is defined. */
function findOwnerKind(
  pass: ReconcileContext,
  { apiVersion, kind }: OwnerReference,
): Kind | undefined {
  const { group } = splitApiVersion(apiVersion);
  // The group of a custom resource always has a dot.
  if (isResourceKind(kind) && (!group.includes(".") || group === getResourceInfo(kind).group))
    return kind;
  pass.subscribe(TOPICS.definition(group, kind));
  return pass.index.getCustomKind(group, kind);
}
