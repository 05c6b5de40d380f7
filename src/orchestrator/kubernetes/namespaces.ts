import { getPrefixRangeEnd } from "../../lib/util/cow-tree.ts";
import { buildResourcePrefix } from "../../model/index.ts";
import { isTerminating, NAMESPACED_KINDS } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/**
 * Creates a namespace's default ServiceAccount, and removes a terminating namespace once it is
 * empty. Each object in such a namespace is deleted by its own pass.
 */
export function reconcileNamespace(pass: ReconcileContext): void {
  const namespace = pass.get("Namespace", pass.name);
  if (namespace === undefined) pass.syncRow("configs", undefined);
  else if (!isTerminating(namespace)) pass.put(pass.getOrCreate("ServiceAccount", "default"));
  else if (namespace.metadata.finalizers === undefined && isEmpty(pass)) pass.remove(namespace);
}

function isEmpty({ view, namespace }: ReconcileContext): boolean {
  return NAMESPACED_KINDS.every((kind) => {
    const prefix = buildResourcePrefix(kind, namespace);
    return view.resources.entries(prefix, getPrefixRangeEnd(prefix)).next().done === true;
  });
}
