import { buildResourceId, explain, listResources } from "../../../model/index.ts";
import type { KubeObject, PodTemplateSpec } from "../../../model/kubernetes/index.ts";
import type { TaskRow, TaskSpec } from "../../../model/workload/index.ts";
import { recordCreationFailure } from "./events.ts";
import { hashValue } from "./objects.ts";
import { formatPolicy, readPolicy } from "./pod-security/policy.ts";
import { listLimits } from "./quotas/limit-ranges.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES, TOPICS } from "./topics.ts";
import { mountApiAccess } from "./translate/api-access.ts";
import type { PodSource } from "./translate/task.ts";
import { CONFIGURATION_KINDS } from "./webhooks/matching.ts";
import {
  type AdmittedPods,
  admitPods,
  reviewTemplate,
  type TemplateRequest,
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
  const request = buildRequest(pass, workload, pod);
  const review = reviewTemplate(pass.reviews.templates, pass.id, request, pass.now);
  if (review.kind === "admitted") return review.result ? { mutated: review.result } : {};
  followReview(pass, workload, review);
  return undefined;
}

/** Passes the pods of new tasks through the webhooks, and returns those that are admitted so far. */
export function reviewNewPods(
  pass: ReconcileContext,
  workload: KubeObject,
  pods: readonly (readonly [TaskRow, PodSource])[],
): AdmittedPods | undefined {
  if (pods.length === 0) return undefined;
  const queue = pass.reviews.pods;
  const requests = new Map(
    pods.map(([task, pod]) => [task.id, { ...buildRequest(pass, workload, pod), task }]),
  );
  const key = [...requests].map(([id, request]) => id + request.key).join();
  const review = queue.review(pass.id, key, pass.now, () => admitPods(queue.context, requests));
  followReview(pass, workload, review);
  return review.kind === "admitted" ? review.result : undefined;
}

/** Repeats the pass when a review may have another outcome, and reports a refusal. */
function followReview(pass: ReconcileContext, workload: KubeObject, review: Review<unknown>): void {
  for (const kind of CONFIGURATION_KINDS) pass.subscribe(INDEXES.kind(kind, ""));
  pass.subscribe(INDEXES.kind("LimitRange", pass.namespace));
  pass.subscribe(TOPICS.spec(buildResourceId("Namespace", "", pass.namespace)));
  if (review.kind === "admitted") return;
  pass.scheduleAt(review.retryAt);
  if (review.refusal === undefined) return;
  const reason = explain("pods-refused", { text: review.refusal });
  recordCreationFailure(pass, workload, reason.Text, reason);
}

function buildRequest(
  pass: ReconcileContext,
  workload: KubeObject,
  { template, revision, instance }: PodSource,
): TemplateRequest {
  const policy = readPolicy(pass.peek("Namespace", pass.namespace), "enforce");
  const generateName = `${instance.Prefix}-`;
  const rows = CONFIGURATION_KINDS.flatMap((kind) => listResources(pass.view.resources, kind));
  const limits = listLimits(pass.view, pass.namespace);
  const versions = [hashValue(limits), ...rows.map(({ modifyIndex }) => modifyIndex)];
  return {
    workload,
    // Injectors copy the mount of the service account token to their own containers.
    template: { ...template, spec: mountApiAccess(pass, template.spec) },
    generateName,
    policy,
    limits,
    key: [workload.metadata.uid, revision, policy && formatPolicy(policy), ...versions].join(),
  };
}

/** Returns the template that a task runs, if webhooks have changed that of its workload. */
export function findAdmittedTemplate({ AdmittedTemplate }: TaskSpec): PodTemplateSpec | undefined {
  return AdmittedTemplate === undefined ? undefined : JSON.parse(AdmittedTemplate);
}
