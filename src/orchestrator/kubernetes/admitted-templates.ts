import { buildResourceId, explain, listResources } from "../../model/index.ts";
import type { KubeObject, PodTemplateSpec } from "../../model/kubernetes/index.ts";
import type { TaskSpec } from "../../model/workload/index.ts";
import { recordCreationFailure } from "./events.ts";
import { findEnforcedPolicy, formatPolicy } from "./pod-security/policy.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES, TOPICS } from "./topics.ts";
import { mountApiAccess } from "./translate/api-access.ts";
import type { PodSource } from "./translate/task.ts";
import { CONFIGURATION_KINDS } from "./webhooks/matching.ts";
import {
  type MutatedTemplate,
  reviewTemplate,
  reviewWithoutWebhooks,
} from "./webhooks/pod-templates.ts";
import type { Review } from "./webhooks/review-queue.ts";

/**
 * Passes a new revision of a pod template through the webhooks and Pod Security admission. Returns
 * `undefined` while it is under review or refused. `mutated` is absent if no webhook changes it.
 */
export function admitTemplate(
  pass: ReconcileContext,
  workload: KubeObject,
  pod: PodSource,
): { readonly mutated?: PodTemplateSpec } | undefined {
  // A Pod that a client has created was admitted with that request.
  if (workload.kind === "Pod") return {};
  const review = reviewRevision(pass, workload, pod);
  if (review.kind === "admitted") return review.result ? { mutated: review.result } : {};
  for (const kind of CONFIGURATION_KINDS) pass.subscribe(INDEXES.kind(kind, ""));
  pass.subscribe(TOPICS.spec(buildResourceId("Namespace", "", pass.namespace)));
  pass.scheduleAt(review.retryAt);
  if (review.refusal !== undefined)
    recordCreationFailure(pass, workload, explain("pods-refused", { text: review.refusal }).Text);
  return undefined;
}

function reviewRevision(
  pass: ReconcileContext,
  workload: KubeObject,
  { template, revision, instance }: PodSource,
): Review<MutatedTemplate> {
  const policy = findEnforcedPolicy(pass.peek("Namespace", pass.namespace));
  const generateName = `${instance.Prefix}-`;
  const rows = CONFIGURATION_KINDS.flatMap((kind) => listResources(pass.view.resources, kind));
  if (rows.length === 0) return reviewWithoutWebhooks({ template, generateName, policy });
  const versions = rows.map(({ modifyIndex }) => modifyIndex);
  const request = {
    workload,
    // Injectors copy the mount of the service account token to their own containers.
    template: { ...template, spec: mountApiAccess(pass, template.spec) },
    generateName,
    policy,
    key: [workload.metadata.uid, revision, policy && formatPolicy(policy), ...versions].join(),
  };
  return reviewTemplate(pass.reviews.templates, pass.id, request, pass.now);
}

/** Returns the template that a task runs, if webhooks have changed that of its workload. */
export function findAdmittedTemplate({ AdmittedTemplate }: TaskSpec): PodTemplateSpec | undefined {
  return AdmittedTemplate === undefined ? undefined : JSON.parse(AdmittedTemplate);
}
