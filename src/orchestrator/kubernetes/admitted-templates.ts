import { listResources } from "../../model/index.ts";
import type { KubeObject, PodTemplateSpec } from "../../model/kubernetes/index.ts";
import type { TaskSpec } from "../../model/workload/index.ts";
import { recordWarning } from "./events.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES } from "./topics.ts";
import { mountApiAccess } from "./translate/api-access.ts";
import type { PodSource } from "./translate/task.ts";
import { CONFIGURATION_KINDS } from "./webhooks/matching.ts";
import { reviewTemplate } from "./webhooks/pod-templates.ts";

/**
 * Passes a new revision of a pod template through the admission webhooks. Returns `undefined` while
 * they are being called or refuse it. `mutated` is absent if they leave the template unchanged.
 */
export function admitTemplate(
  pass: ReconcileContext,
  workload: KubeObject,
  { template, revision, instance }: PodSource,
): { readonly mutated?: PodTemplateSpec } | undefined {
  const rows = CONFIGURATION_KINDS.flatMap((kind) => listResources(pass.view.resources, kind));
  // A Pod that a client has created was admitted with that request.
  if (workload.kind === "Pod" || rows.length === 0) return {};
  const request = {
    workload,
    // Injectors copy the mount of the service account token to their own containers.
    template: { ...template, spec: mountApiAccess(pass, template.spec) },
    generateName: `${instance.Prefix}-`,
    key: [workload.metadata.uid, revision, ...rows.map(({ modifyIndex }) => modifyIndex)].join(),
  };
  const review = reviewTemplate(pass.reviews.templates, pass.id, request, pass.now);
  if (review.kind === "admitted") return review.result ? { mutated: review.result } : {};
  for (const kind of CONFIGURATION_KINDS) pass.subscribe(INDEXES.kind(kind, ""));
  pass.scheduleAt(review.retryAt);
  if (review.refusal !== undefined)
    recordWarning(pass, workload, "FailedCreate", `Error creating: ${review.refusal}`);
  return undefined;
}

/** Returns the template that a task runs, if webhooks have changed that of its workload. */
export function findAdmittedTemplate({ AdmittedTemplate }: TaskSpec): PodTemplateSpec | undefined {
  return AdmittedTemplate === undefined ? undefined : JSON.parse(AdmittedTemplate);
}
