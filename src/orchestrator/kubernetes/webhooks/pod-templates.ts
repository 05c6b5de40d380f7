import { runInBackground } from "../../../lib/util/background.ts";
import { getBackoffMs } from "../../../lib/util/backoff.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import {
  type AnyKubeObject,
  findHostAccessSetting,
  type KubeObject,
  listContainers,
  type Pod,
  type PodSpec,
  type PodTemplateSpec,
} from "../../../model/kubernetes/index.ts";
import {
  createForbiddenError,
  createInvalidObjectError,
  getSchemaForKind,
  normalizeObject,
} from "../../../model/kubernetes/schema/index.ts";
import { MAX_RETRY_DELAY_MS, MIN_RETRY_DELAY_MS } from "../limits.ts";
import { toControllerReference, withMetadata } from "../objects.ts";
import { Admission } from "./admission.ts";
import type { WebhookContext } from "./client.ts";
import { MAX_TEMPLATE_REVIEWS, TEMPLATE_REVIEW_WAIT_MS } from "./limits.ts";

/** A revision of a workload's pod template, as the controller would create a pod from it. */
interface TemplateRequest {
  readonly workload: KubeObject;
  readonly template: PodTemplateSpec;
  readonly generateName: string;
  /** Changes when the template or a webhook does, which makes an earlier result useless. */
  readonly key: string;
}

/** `mutated` is absent if no webhook changed the pod. `retryAt` is Unix time in milliseconds. */
type TemplateReview =
  | { readonly kind: "admitted"; readonly mutated?: PodTemplateSpec }
  | { readonly kind: "waiting"; readonly retryAt: number; readonly refusal?: string };

interface Entry {
  readonly key: string;
  readonly failures: number;
  review: TemplateReview;
}

const CONTROLLER_USER = {
  username: "system:kube-controller-manager",
  groups: ["system:authenticated"],
};

/**
 * Sends one pod per revision of a workload to the admission webhooks. A controller's pass performs
 * no I/O, so the review runs in the background, and the workload is queued again when it ends.
 */
export class TemplateReviewer {
  readonly #context: WebhookContext;
  readonly #enqueue: (id: string) => void;
  /** The running or finished review of each workload, by row ID. */
  readonly #entries = new Map<string, Entry>();
  #running = 0;

  constructor(context: WebhookContext, enqueue: (id: string) => void) {
    this.#context = context;
    this.#enqueue = enqueue;
  }

  /** Returns the outcome of a workload's review, and starts one if necessary. */
  review(id: string, request: TemplateRequest, now: number): TemplateReview {
    const stored = this.#entries.get(id);
    const entry = stored?.key === request.key ? stored : undefined;
    if (entry?.review.kind === "waiting" && entry.review.retryAt > now) return entry.review;
    this.#entries.delete(id);
    if (entry?.review.kind === "admitted") return entry.review;
    const admission = this.#createAdmission(request);
    if (!admission.hasWebhooks) return { kind: "admitted" };
    if (this.#running >= MAX_TEMPLATE_REVIEWS)
      return { kind: "waiting", retryAt: now + TEMPLATE_REVIEW_WAIT_MS };
    const review = { kind: "waiting", retryAt: Number.POSITIVE_INFINITY } as const;
    const started: Entry = { key: request.key, failures: (entry?.failures ?? -1) + 1, review };
    const finish = (outcome: TemplateReview): void => {
      started.review = outcome;
      this.#running -= 1;
      this.#enqueue(id);
    };
    this.#entries.set(id, started);
    this.#running += 1;
    runInBackground(admitPod(admission, request).then(finish), (error) => {
      const delayMs = getBackoffMs(started.failures, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS);
      const retryAt = this.#context.platform.clock.wall() + delayMs;
      finish({ kind: "waiting", retryAt, refusal: getErrorMessage(error) });
    });
    return review;
  }

  /** Discards the review of a deleted workload. */
  forget(id: string): void {
    this.#entries.delete(id);
  }

  #createAdmission({ workload }: TemplateRequest): Admission {
    return new Admission(this.#context, {
      kind: "Pod",
      operation: "CREATE",
      apiVersions: ["v1"],
      namespace: workload.metadata.namespace ?? "",
      name: "",
      before: undefined,
      dryRun: false,
      user: CONTROLLER_USER,
      codec: { show: async (pod) => ({ ...pod }), restore: async (patched) => decodePod(patched) },
    });
  }
}

async function admitPod(admission: Admission, request: TemplateRequest): Promise<TemplateReview> {
  const { workload, template, generateName } = request;
  const { labels, annotations } = template.metadata ?? {};
  const { namespace } = workload.metadata;
  const ownerReferences = [toControllerReference(workload)];
  const pod = decodePod({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { generateName, namespace, labels, annotations, ownerReferences },
    spec: { serviceAccountName: "default", ...template.spec },
  });
  const mutated = decodePod(await admission.mutate(pod));
  const isChanged = !deepEqual(mutated, pod);
  if (isChanged) await checkMutation(pod, mutated);
  await admission.validate(mutated);
  return {
    kind: "admitted",
    ...(isChanged && { mutated: { metadata: mutated.metadata, spec: mutated.spec } }),
  };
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
