import { getResourceId, iterateResources } from "../../../model/index.ts";
import {
  type Condition,
  getResourceInfo,
  type Namespace,
  parseTime,
} from "../../../model/kubernetes/index.ts";
import { hasObjects } from "./definitions.ts";
import { isTerminating, listNamespacedKinds, setConditionTransitionTimes } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { syncRootCa } from "./service-accounts.ts";

/** The delay before each update of the conditions of a terminating namespace. */
const REPORT_INTERVAL_MS = 2000;
/** Maximum number of objects of each kind that a report reads, and of items in one message. */
const MAX_REPORTED_ITEMS = 20;
const MAX_REFUSAL_LENGTH = 500;
/** The conditions of a terminating namespace: what each lists, its type, reason and summary. */
const CONDITIONS = [
  ["refusals", "NamespaceDeletionContentFailure", "ContentDeletionFailed", "Failed to delete"],
  ["kinds", "NamespaceContentRemaining", "SomeResourcesRemain", "Some resources are remaining"],
  [
    "finalizers",
    "NamespaceFinalizersRemaining",
    "SomeFinalizersRemain",
    "Some content has finalizers remaining",
  ],
] as const;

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
  else reportRemainingContent(pass, namespace);
}

/** Sets the conditions that say what a terminating namespace is waiting for. */
function reportRemainingContent(pass: ReconcileContext, namespace: Namespace): void {
  pass.scheduleAt(pass.now + REPORT_INTERVAL_MS);
  if (pass.now < parseTime(namespace.metadata.deletionTimestamp ?? "") + REPORT_INTERVAL_MS) return;
  const content = sampleContent(pass);
  const current = CONDITIONS.flatMap(([subject, type, reason, summary]): Condition[] => {
    const message = `${summary}: ${[...content[subject]].slice(0, MAX_REPORTED_ITEMS).join(", ")}`;
    return content[subject].size === 0 ? [] : [{ type, status: "True", reason, message }];
  });
  const conditions = setConditionTransitionTimes(current, namespace.status?.conditions, pass.now);
  pass.put({
    ...namespace,
    status: { phase: "Terminating", ...(conditions.length > 0 && { conditions }) },
  });
}

function sampleContent({
  view: { resources },
  namespace,
  reviews,
}: ReconcileContext): Record<"kinds" | "finalizers" | "refusals", ReadonlySet<string>> {
  const kinds = new Set<string>();
  const finalizers = new Set<string>();
  const refusals = new Set<string>();
  for (const kind of listNamespacedKinds(resources)) {
    const { plural, group } = getResourceInfo(kind);
    let count = 0;
    for (const { object } of iterateResources(resources, kind, namespace)) {
      if (++count > MAX_REPORTED_ITEMS) break;
      kinds.add(group === "" ? plural : `${plural}.${group}`);
      for (const name of object.metadata.finalizers?.slice(0, MAX_REPORTED_ITEMS) ?? [])
        finalizers.add(name);
      const refusal = reviews.deletions.findRefusal(getResourceId(object));
      if (refusal !== undefined && !isTerminating(object))
        refusals.add(`${plural}: ${refusal.slice(0, MAX_REFUSAL_LENGTH)}`);
    }
  }
  return { kinds, finalizers, refusals };
}

function isEmpty({ view: { resources }, namespace }: ReconcileContext): boolean {
  return !listNamespacedKinds(resources).some((kind) => hasObjects(resources, kind, namespace));
}
