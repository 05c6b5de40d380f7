import {
  type AnyKubeObject,
  isResourceKind,
  type OwnerReference,
} from "../../model/kubernetes/index.ts";
import { isTerminating, NAMESPACED_KINDS, withMetadata, withoutFinalizer } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES, ROW_INDEXES } from "./topics.ts";

export const PROPAGATION_FINALIZERS = ["orphan", "foregroundDeletion"];

/**
 * Deletes the object if its owners are gone or its namespace is terminating, and carries out its
 * part of orphan and foreground deletions.
 */
export function collectGarbage(pass: ReconcileContext): void {
  if (pass.batch.get(pass.id)?.metadata.namespace === undefined) return;
  if (isNamespaceTerminating(pass) && isStillGuarding(pass)) return;
  for (const step of [followNamespace, followOwners, finalize]) {
    const object = pass.batch.get(pass.id);
    if (object !== undefined) step(pass, object);
  }
}

function isNamespaceTerminating(pass: ReconcileContext): boolean {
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

function followNamespace(pass: ReconcileContext, object: AnyKubeObject): void {
  if (isNamespaceTerminating(pass)) pass.delete(object);
}

function followOwners(pass: ReconcileContext, object: AnyKubeObject): void {
  const { ownerReferences: references = [], ...metadata } = object.metadata;
  const states = references.map((reference) => getOwnerState(pass, reference));
  if (states.includes("orphaning")) {
    const ownerReferences = references.filter((_, at) => states[at] !== "orphaning");
    pass.put({
      ...object,
      metadata: { ...metadata, ...(ownerReferences.length > 0 && { ownerReferences }) },
    });
  } else if (states.length > 0 && !states.includes("present")) {
    const waits =
      states.includes("waiting") && !isTerminating(object) && hasDependents(pass, object);
    pass.delete(waits ? withForegroundDeletion(object) : object);
  }
}

/** Completes an orphan or foreground deletion once no object refers to the deleted one. */
function finalize(pass: ReconcileContext, object: AnyKubeObject): void {
  if (!isTerminating(object)) return;
  const { finalizers = [] } = object.metadata;
  const propagates = finalizers.some((name) => PROPAGATION_FINALIZERS.includes(name));
  if (propagates && hasDependents(pass, object)) return;
  const finalized = PROPAGATION_FINALIZERS.reduce(withoutFinalizer, object);
  pass.put(finalized);
  pass.delete(finalized);
}

function hasDependents(pass: ReconcileContext, { metadata }: AnyKubeObject): boolean {
  const key = NAMESPACED_KINDS.map((kind) =>
    INDEXES.dependents(kind, pass.namespace, metadata.uid),
  ).find((each) => pass.index.members.count(each) > 0);
  if (key !== undefined) pass.subscribe(key);
  return key !== undefined;
}

/**
 * Adds the `foregroundDeletion` finalizer to an object, so that foreground deletion cascades to the
 * object's dependents.
 */
function withForegroundDeletion<T extends AnyKubeObject>(object: T): T {
  const { finalizers = [] } = object.metadata;
  return withMetadata(object, { finalizers: [...new Set([...finalizers, "foregroundDeletion"])] });
}

function getOwnerState(
  pass: ReconcileContext,
  { kind, name, uid }: OwnerReference,
): "present" | "orphaning" | "waiting" | "gone" {
  // An owner of an unknown kind cannot be looked up, so its dependents are never collected.
  if (!isResourceKind(kind)) return "present";
  const owner = pass.getSpec(kind, name);
  if (owner?.metadata.uid !== uid) return "gone";
  const finalizers = isTerminating(owner) ? (owner.metadata.finalizers ?? []) : [];
  if (finalizers.includes("orphan")) return "orphaning";
  return finalizers.includes("foregroundDeletion") ? "waiting" : "present";
}
