import { hasObjects } from "./definitions.ts";
import { isTerminating, listNamespacedKinds } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { syncRootCa } from "./service-accounts.ts";

/**
 * Creates a namespace's default ServiceAccount and CA bundle, and removes a terminating namespace
 * once it is empty. Each object in such a namespace is deleted by its own pass.
 */
export function reconcileNamespace(pass: ReconcileContext): void {
  const namespace = pass.get("Namespace", pass.name);
  if (namespace === undefined) pass.syncRow("configs", undefined);
  else if (!isTerminating(namespace)) {
    pass.put(pass.getOrCreate("ServiceAccount", "default"));
    syncRootCa(pass);
  } else if (namespace.metadata.finalizers === undefined && isEmpty(pass)) pass.remove(namespace);
}

function isEmpty({ view: { resources }, namespace }: ReconcileContext): boolean {
  return !listNamespacedKinds(resources).some((kind) => hasObjects(resources, kind, namespace));
}
