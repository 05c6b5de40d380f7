import {
  type AnyKubeObject,
  isResourceKind,
  KIND_NAMES,
  type OwnerReference,
  RESOURCE_KINDS,
} from "../../model/kubernetes/index.ts";
import { isTerminating, withMetadata, withoutFinalizer } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

export function listNamespacedObjects(pass: ReconcileContext): readonly AnyKubeObject[] {
  return KIND_NAMES.filter((kind) => RESOURCE_KINDS[kind].namespaced).flatMap((kind) =>
    pass.list(kind),
  );
}

/** Deletes objects whose owners are gone, and carries out orphan and foreground deletions. */
export function collectGarbage(pass: ReconcileContext): void {
  const objects = listNamespacedObjects(pass);
  const referenced = new Set(
    objects.flatMap(({ metadata }) => metadata.ownerReferences?.map(({ uid }) => uid) ?? []),
  );
  for (const object of objects) {
    const references = object.metadata.ownerReferences ?? [];
    const states = references.map((reference) => getOwnerState(pass, reference));
    if (states.includes("orphaning")) {
      const { ownerReferences: _all, ...metadata } = object.metadata;
      const ownerReferences = references.filter((_, at) => states[at] !== "orphaning");
      pass.put({
        ...object,
        metadata: { ...metadata, ...(ownerReferences.length > 0 && { ownerReferences }) },
      });
    } else if (states.length > 0 && !states.includes("present")) {
      const waits = states.includes("waiting") && referenced.has(object.metadata.uid);
      pass.delete(waits && !isTerminating(object) ? withForegroundDeletion(object) : object);
    }
  }
  for (const object of objects) {
    if (!isTerminating(object) || referenced.has(object.metadata.uid)) continue;
    const finalized = withoutFinalizer(withoutFinalizer(object, "orphan"), "foregroundDeletion");
    pass.put(finalized);
    pass.delete(finalized);
  }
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
  const owner = pass.get(kind, name);
  if (owner?.metadata.uid !== uid) return "gone";
  const finalizers = isTerminating(owner) ? (owner.metadata.finalizers ?? []) : [];
  if (finalizers.includes("orphan")) return "orphaning";
  return finalizers.includes("foregroundDeletion") ? "waiting" : "present";
}
