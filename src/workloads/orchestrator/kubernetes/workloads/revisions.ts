import { getNestedField, getOwnEntry } from "../../../../lib/util/objects.ts";
import type {
  DaemonSet,
  PodTemplateSpec,
  StatefulSet,
} from "../../../../model/kubernetes/index.ts";
import { omitFields, toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import type { TaskRow } from "../../../../model/workload/index.ts";
import { deleteIfAdmitted } from "../admitted-deletions.ts";
import { hashValue, isTerminating, toControllerReference, withMetadata } from "../objects.ts";
import { filterByRevision } from "../pods.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { getTaskRevision, getTemplateRevision } from "./template-revision.ts";

export const REVISION_LABEL = "controller-revision-hash";
const CHANGE_CAUSE_ANNOTATION = "kubernetes.io/change-cause";

/**
 * Records the pod template of a StatefulSet or DaemonSet as its newest ControllerRevision. `kubectl
 * rollout` reads these revisions.
 */
export function* recordRevision(
  pass: ReconcileContext,
  set: StatefulSet | DaemonSet,
  live: readonly TaskRow[],
): Steps {
  yield* adoptRevisions(pass, set);
  const { metadata, spec } = set;
  const hash = getTemplateRevision(spec.template);
  const name = `${metadata.name}-${hash}`;
  const older = (yield* pass.listControlled("ControllerRevision", set))
    .filter((each) => each.metadata.name !== name)
    .sort((a, b) => b.revision - a.revision);
  const cause = getOwnEntry(metadata.annotations, CHANGE_CAUSE_ANNOTATION);
  pass.put({
    ...pass.getOrCreate("ControllerRevision", name, {
      labels: { ...spec.template.metadata?.labels, [REVISION_LABEL]: hash },
      ...(cause !== undefined && { annotations: { [CHANGE_CAUSE_ANNOTATION]: cause } }),
      ownerReferences: [toControllerReference(set)],
    }),
    revision: Math.max(
      pass.get("ControllerRevision", name)?.revision ?? 0,
      (older[0]?.revision ?? 0) + 1,
    ),
    // kubectl applies this as a strategic merge patch to roll back.
    data: { spec: { template: { ...spec.template, $patch: "replace" } } },
  });
  for (const revision of older.slice(spec.revisionHistoryLimit)) {
    const users = filterByRevision(
      live,
      getOwnEntry(revision.metadata.labels, REVISION_LABEL) ?? "",
    );
    if (users.length === 0) deleteIfAdmitted(pass, revision);
    yield;
  }
}

/** Reports whether the store has the revision of a set's template, which the quota can refuse. */
export function isRevisionStored(pass: ReconcileContext, set: StatefulSet | DaemonSet): boolean {
  const name = `${set.metadata.name}-${getTemplateRevision(set.spec.template)}`;
  const revision = pass.get("ControllerRevision", name);
  return revision !== undefined && pass.isStored(revision);
}

/** Takes over the matching revisions that a deletion with the orphan policy left behind. */
function* adoptRevisions(pass: ReconcileContext, set: StatefulSet | DaemonSet): Steps {
  const ownerReferences = [toControllerReference(set)];
  for (const revision of yield* pass.select("ControllerRevision", set.spec.selector)) {
    // Another set with the same selector must not take these, because sets find revisions by name.
    const hash = getOwnEntry(revision.metadata.labels, REVISION_LABEL);
    if (revision.metadata.name === `${set.metadata.name}-${hash}` && !isTerminating(revision))
      pass.put(withMetadata(revision, { ownerReferences }));
    yield;
  }
}

/**
 * Returns the pod template that a task runs. During a partitioned or refused update, this can be
 * the template of an older revision.
 */
export function findTaskTemplate(
  pass: ReconcileContext,
  set: StatefulSet | DaemonSet,
  task: TaskRow,
): PodTemplateSpec {
  const hash = getTaskRevision(task.spec);
  const current = set.spec.template;
  if (hash === getTemplateRevision(current)) return current;
  const revision = pass.get("ControllerRevision", `${set.metadata.name}-${hash}`);
  const template = omitFields(
    toObjectOrEmpty(getNestedField(revision, "data.spec.template")),
    "$patch",
  );
  // Users can edit a ControllerRevision, so use its template only if the template still has the
  // expected hash.
  return hashValue(template) === hash ? (template as object as PodTemplateSpec) : current;
}
