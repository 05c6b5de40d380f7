import { crashOnBug } from "../../../../lib/util/assert.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type AnyKubeObject,
  findHostAccessSetting,
  type KubeObject,
  type LimitRangeItem,
  listContainers,
  type Pod,
  type PodSpec,
  type PodTemplateSpec,
} from "../../../../model/kubernetes/index.ts";
import {
  createForbiddenError,
  createInvalidObjectError,
  getSchemaForKind,
  normalizeObject,
} from "../../../../model/kubernetes/schema/index.ts";
import { getInstanceName, type TaskRow } from "../../../../model/workload/index.ts";
import { toCanonicalJson, toControllerReference, withMetadata } from "../objects.ts";
import type { PodSecurityPolicy } from "../pod-security/policy.ts";
import { describeViolations } from "../pod-security/standards.ts";
import { findLimitViolation, withDefaultResources } from "../quotas/limit-ranges.ts";
import { Admission } from "./admission.ts";
import type { WebhookContext } from "./client.ts";
import { CONTROLLER_USER, type Review, type ReviewQueue } from "./review-queue.ts";

/** A revision of a workload's pod template, as the controller would create a pod from it. */
export interface TemplateRequest {
  readonly workload: KubeObject;
  readonly template: PodTemplateSpec;
  readonly generateName: string;
  readonly policy: PodSecurityPolicy | undefined;
  readonly limits: readonly LimitRangeItem[];
  /** Changes with the template, the policy or a webhook, which makes an earlier result useless. */
  readonly key: string;
  /** The new task to review. Absent for the review of the revision itself. */
  readonly task?: TaskRow;
}

type PolicyRequest = Pick<TemplateRequest, "template" | "generateName" | "policy">;

/** The template with the patches of webhooks, or `undefined` if none changed it. */
export type MutatedTemplate = PodTemplateSpec | undefined;

/** The outcomes of the pods that the webhooks have admitted, by task ID. */
export type AdmittedPods = ReadonlyMap<string, MutatedTemplate>;

/** Sends one pod per revision of a workload to the admission webhooks, and returns the outcome. */
export function reviewTemplate(
  queue: ReviewQueue<MutatedTemplate>,
  id: string,
  request: TemplateRequest,
  now: number,
): Review<MutatedTemplate> {
  const admission = createAdmission(queue.context, request);
  if (!admission.hasWebhooks && request.limits.length === 0) return reviewWithoutWebhooks(request);
  return queue.review(id, request.key, now, () => admitPod(admission, request));
}

/** Sends each pod to the webhooks, and returns the admitted ones. Rejects if all are refused. */
export async function admitPods(
  context: WebhookContext,
  requests: ReadonlyMap<string, TemplateRequest>,
): Promise<AdmittedPods> {
  const admitted = new Map<string, MutatedTemplate>();
  let refusal: unknown;
  for (const [id, request] of requests) {
    try {
      admitted.set(id, await admitPod(createAdmission(context, request), request));
    } catch (error) {
      crashOnBug(error);
      refusal = error;
    }
  }
  if (admitted.size === 0) throw refusal;
  return admitted;
}

/** Returns the name of a StatefulSet's pod. Other pods get theirs after admission. */
function getPodName({ task }: TemplateRequest): string | undefined {
  return task?.spec.Instance?.Suffix === "ordinal" ? getInstanceName(task) : undefined;
}

function createAdmission(context: WebhookContext, request: TemplateRequest): Admission {
  return new Admission(context, {
    kind: "Pod",
    operation: "CREATE",
    apiVersions: ["v1"],
    namespace: request.workload.metadata.namespace ?? "",
    name: getPodName(request) ?? "",
    before: undefined,
    dryRun: false,
    user: CONTROLLER_USER,
    codec: { show: async (pod) => ({ ...pod }), restore: async (patched) => decodePod(patched) },
  });
}

/** Checks a template that no webhook can change against the Pod Security policy. */
function reviewWithoutWebhooks(request: PolicyRequest): Review<MutatedTemplate> {
  const refusal = findPolicyError(request.template.spec, request)?.message;
  if (refusal === undefined) return { kind: "admitted" };
  return { kind: "waiting", retryAt: Number.POSITIVE_INFINITY, refusal };
}

function findPolicyError(
  spec: PodSpec,
  { policy, generateName }: PolicyRequest,
): Error | undefined {
  const violations = describeViolations(spec, policy);
  if (violations === undefined) return undefined;
  return createForbiddenError({ kind: "Pod", name: generateName }, `violates ${violations}`);
}

async function admitPod(admission: Admission, request: TemplateRequest): Promise<MutatedTemplate> {
  const { workload, template, generateName } = request;
  const { labels, annotations } = template.metadata ?? {};
  const { namespace } = workload.metadata;
  const ownerReferences = [toControllerReference(workload)];
  const pod = decodePod({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: getPodName(request),
      generateName,
      namespace,
      labels,
      annotations,
      ownerReferences,
    },
    spec: { serviceAccountName: "default", ...template.spec },
  });
  const patched = decodePod(await admission.mutate(pod));
  const mutated = { ...patched, spec: withDefaultResources(patched.spec, request.limits) };
  const isChanged = !deepEqual(mutated, pod);
  if (isChanged) await checkMutation(pod, mutated);
  const { name: _name, ...metadata } = mutated.metadata;
  const result = isChanged ? { metadata, spec: mutated.spec } : undefined;
  // Pod Security does not keep a revision that it has admitted from replacing its pods.
  const isKnown = request.task !== undefined && runsTemplate(request.task, result);
  const error = isKnown ? undefined : findPolicyError(mutated.spec, request);
  if (error !== undefined) throw error;
  const violation = findLimitViolation(mutated, request.limits);
  if (violation) throw createForbiddenError({ kind: "Pod", name: generateName }, violation);
  const name = (request.task && getInstanceName(request.task)) ?? `${generateName}sample`;
  await admission.validate(withMetadata(mutated, { name }));
  return result;
}

/** Reports whether a task's spec was translated from the same outcome of a review. */
export function runsTemplate({ spec }: TaskRow, mutated: MutatedTemplate): boolean {
  // Earlier releases stored the fields in any order.
  const stored = spec.AdmittedTemplate && toCanonicalJson(JSON.parse(spec.AdmittedTemplate));
  return stored === (mutated && toCanonicalJson(mutated));
}

function decodePod(input: unknown): Pod {
  return normalizeObject(input, getSchemaForKind("v1", "Pod")) as object as Pod;
}

/** Throws if webhooks have made a pod invalid, or have given it more than its author may have. */
async function checkMutation(pod: Pod, mutated: Pod): Promise<void> {
  const { validateObject } = await import("../registry/validation/index.ts");
  const validate = (object: AnyKubeObject) =>
    validateObject(withMetadata(object, { name: "pod" }), undefined);
  const subject = { kind: "Pod", name: pod.metadata.generateName ?? "" };
  // The pod of a StatefulSet lacks the volumes of its claims, so it was not valid before either.
  const known = new Set(validate(pod).map(({ message }) => message));
  const errors = validate(mutated).filter(({ message }) => !known.has(message));
  if (errors.length > 0) throw createInvalidObjectError(subject, errors);
  // A template with host access proves that its author has that right. Other rights are unknown.
  if (findHostAccessSetting(pod.spec) !== undefined) return;
  const ports = listHostPorts(pod.spec);
  const hasNewPort = listHostPorts(mutated.spec).some((port) => !ports.includes(port));
  const setting = hasNewPort ? "hostPort" : findHostAccessSetting(mutated.spec);
  if (setting !== undefined)
    throw createForbiddenError(
      subject,
      `a webhook added ${setting}, which needs a template that has host access itself`,
    );
}

function listHostPorts(spec: PodSpec): readonly string[] {
  return listContainers(spec)
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort, protocol }) => (hostPort ? `${hostPort}/${protocol}` : []));
}
