import { getResourceId, listResources } from "../../../model/index.ts";
import type { AnyKubeObject } from "../../../model/kubernetes/index.ts";
import { recordWarning } from "./events.ts";
import { hashValue, isTerminating } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { ObjectCodec } from "./registry/review-codec.ts";
import { INDEXES } from "./topics.ts";
import { Admission } from "./webhooks/admission.ts";
import { CONFIGURATION_KINDS } from "./webhooks/matching.ts";
import { CONTROLLER_USER } from "./webhooks/review-queue.ts";

/** Deletes an object once the admission webhooks allow it. Returns false until then. */
export function deleteIfAdmitted(pass: ReconcileContext, object: AnyKubeObject): boolean {
  const isAdmitted = admitDeletion(pass, object);
  if (isAdmitted) pass.delete(object);
  return isAdmitted;
}

/**
 * Asks the admission webhooks whether a controller may delete an object.
 * Returns false while they are being called or refuse.
 */
export function admitDeletion(pass: ReconcileContext, object: AnyKubeObject): boolean {
  const { kind, apiVersion, metadata } = object;
  // Events expire anyway, and a refusal would create another one.
  if (kind === "Event") return true;
  const rows = CONFIGURATION_KINDS.flatMap((each) => listResources(pass.view.resources, each));
  if (rows.length === 0 || isTerminating(object)) return true;
  const { deletions } = pass.reviews;
  const target = { kind, namespace: metadata.namespace ?? "", name: metadata.name };
  const codec = new ObjectCodec(deletions.context, target, apiVersion);
  const admission = new Admission(deletions.context, {
    ...target,
    operation: "DELETE",
    apiVersions: codec.apiVersions,
    before: object,
    dryRun: false,
    user: CONTROLLER_USER,
    codec,
  });
  if (!admission.hasWebhooks) return true;
  // The key omits the status, whose frequent updates could restart the review forever.
  const { uid, generation, labels, annotations } = metadata;
  const key = hashValue([uid, generation, labels, annotations, rows.map((row) => row.modifyIndex)]);
  const id = getResourceId(object);
  const review = deletions.review(id, key, pass.now, () => admission.confirm(undefined));
  if (review.kind === "admitted") return true;
  deletions.addWaiter(id, pass.id);
  for (const each of CONFIGURATION_KINDS) pass.subscribe(INDEXES.kind(each, ""));
  pass.scheduleAt(review.retryAt);
  if (review.refusal !== undefined) recordWarning(pass, object, "FailedDelete", review.refusal);
  return false;
}
