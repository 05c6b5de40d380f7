import { inputQueue } from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import { getResource } from "../../../../model/index.ts";
import {
  type AdmissionSelectors,
  type AnyKubeObject,
  getResourceInfo,
  matchesSelector,
  splitApiVersion,
  type Webhook,
} from "../../../../model/kubernetes/index.ts";
import {
  applyJsonPatch,
  StatusError,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../model/kubernetes/schema/index.ts";
import { generateUuid } from "../../../../server/index.ts";
import type { UserInfo } from "../../../../server/workloads/service-accounts/index.ts";
import { withMetadata } from "../objects.ts";
import { callWebhook, WebhookCallError, type WebhookContext } from "./client.ts";
import {
  listMatchingPolicies,
  listMatchingWebhooks,
  type MatchedPolicy,
  type MatchedWebhook,
  type RuleSubject,
} from "./matching.ts";

/** Converts between objects and the form in which webhooks see them. */
export interface ReviewCodec {
  show(object: AnyKubeObject, apiVersion: string): Promise<UnstructuredObject>;
  /** Decodes the result of a patch to the shown form of `object`. */
  restore(patched: unknown, object: AnyKubeObject, apiVersion: string): Promise<AnyKubeObject>;
}

interface AdmissionRequest extends RuleSubject {
  readonly namespace: string;
  readonly name: string;
  readonly before: AnyKubeObject | undefined;
  readonly dryRun: boolean;
  /** The fields of the request's `CreateOptions`, `UpdateOptions` or `DeleteOptions`. */
  readonly options?: object | undefined;
  /** Kubernetes generates a name after the mutating webhooks, so they do not see it. */
  readonly isNameGenerated?: boolean | undefined;
  /** It is absent for an ACL token and for the administrator's token. */
  readonly user: UserInfo | undefined;
  readonly codec: ReviewCodec;
}

const TOKEN_USER: UserInfo = { username: "kvorum:token", groups: ["system:authenticated"] };
const OPTIONS_KINDS = { CREATE: "Create", UPDATE: "Update", DELETE: "Delete", CONNECT: "Connect" };

/** Applies the webhooks and policies to one request. Its methods reject with `StatusError`. */
export class Admission {
  /** The messages that the client shows to its user. */
  readonly warnings: string[] = [];
  readonly #context: WebhookContext;
  readonly #request: AdmissionRequest;
  readonly #mutating: readonly MatchedWebhook[];
  readonly #validating: readonly MatchedWebhook[];
  readonly #policies: readonly MatchedPolicy[];

  constructor(context: WebhookContext, request: AdmissionRequest) {
    const { resources } = context.view();
    this.#context = context;
    this.#request = request;
    this.#mutating = listMatchingWebhooks(resources, "MutatingWebhookConfiguration", request);
    this.#validating = listMatchingWebhooks(resources, "ValidatingWebhookConfiguration", request);
    this.#policies = listMatchingPolicies(resources, request);
  }

  /** Whether the rules of any webhook or policy match. Its selectors may still exclude the object. */
  get hasWebhooks(): boolean {
    return this.#mutating.length + this.#validating.length + this.#policies.length > 0;
  }

  /** Calls the mutating webhooks in order, and returns the object with their patches. */
  async mutate(input: AnyKubeObject): Promise<AnyKubeObject> {
    let object = input;
    const results = new Map<MatchedWebhook, AnyKubeObject>();
    for (const matched of this.#mutating) {
      const mutated = await this.#mutateWith(matched, object);
      if (mutated === undefined) continue;
      object = mutated;
      if (matched.webhook.reinvocationPolicy === "IfNeeded") results.set(matched, object);
    }
    for (const [matched, result] of results)
      if (!deepEqual(result, object)) object = (await this.#mutateWith(matched, object)) ?? object;
    return object;
  }

  /** Applies the policies, and then calls the validating webhooks concurrently. */
  async validate(object: AnyKubeObject | undefined): Promise<void> {
    for (const matched of this.#policies) await this.#enforce(matched, object);
    await Promise.all(this.#validating.map((matched) => this.#review(matched, object)));
  }

  /** Asks all webhooks about a request that has nothing to patch, such as a deletion. */
  async confirm(object: AnyKubeObject | undefined): Promise<void> {
    for (const matched of this.#mutating) await this.#review(matched, object);
    await this.validate(object);
  }

  async #enforce(matched: MatchedPolicy, object: AnyKubeObject | undefined): Promise<void> {
    const selectors = [matched.policy.spec.matchConstraints, matched.binding.spec.matchResources];
    if (selectors.some((each) => each && !this.#matchesSelectors(each, object))) return;
    const { enforcePolicy } = await import("./policies.ts");
    const { kind, namespace, name } = this.#request;
    const warnings = await enforcePolicy({
      ...matched,
      context: this.#context,
      target: { kind, namespace, name },
      request: await this.#buildRequest(object, matched.apiVersion),
      namespaceObject: this.#findNamespace(),
    });
    this.warnings.push(...warnings);
  }

  /** Returns `undefined` if the webhook was skipped. */
  async #mutateWith(
    matched: MatchedWebhook,
    object: AnyKubeObject,
  ): Promise<AnyKubeObject | undefined> {
    const shown = this.#request.isNameGenerated ? withMetadata(object, { name: "" }) : object;
    const review = await this.#review(matched, shown);
    const patch = review?.response["patch"];
    if (typeof patch !== "string" || patch === "") return review && object;
    try {
      const patched = await inputQueue.call("webhooks", () =>
        applyJsonPatch(review?.shown, JSON.parse(Buffer.from(patch, "base64").toString()) ?? []),
      );
      return await this.#request.codec.restore(patched, object, matched.apiVersion);
    } catch (error) {
      if (!(error instanceof StatusError || error instanceof SyntaxError)) throw error;
      const { name } = matched.webhook;
      throw createInternalError(`webhook "${name}" returned an invalid patch: ${error.message}`);
    }
  }

  /** Returns the response of a webhook that allows the request, or `undefined` if it is skipped. */
  async #review(
    { webhook, apiVersion }: MatchedWebhook,
    object: AnyKubeObject | undefined,
  ): Promise<{ readonly shown: unknown; readonly response: UnstructuredObject } | undefined> {
    if (!this.#matchesSelectors(webhook, object)) return undefined;
    const request = await this.#buildRequest(object, apiVersion);
    let response: UnstructuredObject;
    try {
      if (!(await this.#matchesConditions(webhook, request))) return undefined;
      response = await this.#call(webhook, request);
    } catch (error) {
      if (!(error instanceof WebhookCallError)) throw error;
      const message = `failed calling webhook "${webhook.name}": ${getErrorMessage(error)}`;
      if (webhook.failurePolicy === "Fail") throw createInternalError(message);
      this.#context.logger.debug("Ignored the failure of a webhook", { error: message });
      return undefined;
    }
    for (const warning of toArrayOrEmpty(response["warnings"]))
      if (typeof warning === "string") this.warnings.push(warning);
    if (response["allowed"] !== true) throw createDenial(webhook, response["status"]);
    return { shown: request["object"], response };
  }

  async #call(webhook: Webhook, request: UnstructuredObject): Promise<UnstructuredObject> {
    const { clientConfig, admissionReviewVersions, timeoutSeconds } = webhook;
    const version = admissionReviewVersions.includes("v1") ? "v1" : "v1beta1";
    const review = { apiVersion: `admission.k8s.io/${version}`, kind: "AdmissionReview", request };
    const reply = await callWebhook(this.#context, clientConfig, review, timeoutSeconds * 1000);
    const response = getNestedField(reply, "response");
    // Only the older version of the protocol allows a response without the request's UID.
    if (!response || (version === "v1" && getNestedField(response, "uid") !== request["uid"]))
      throw new WebhookCallError("the response is absent or has the wrong uid");
    const flaw = version === "v1" ? findProtocolFlaw(webhook, reply) : undefined;
    if (flaw !== undefined)
      throw new WebhookCallError(`received invalid webhook response: ${flaw}`);
    return toObjectOrEmpty(response);
  }

  async #matchesConditions(webhook: Webhook, request: UnstructuredObject): Promise<boolean> {
    if (webhook.matchConditions === undefined) return true;
    const { RequestEvaluator } = await import("./expressions.ts");
    const evaluator = new RequestEvaluator(request, { namespaceObject: this.#findNamespace() });
    const match = await evaluator.matches(webhook.matchConditions);
    if (typeof match === "string") throw new WebhookCallError(match);
    return match;
  }

  #findNamespace(): AnyKubeObject | null {
    const { resources } = this.#context.view();
    return getResource(resources, "Namespace", "", this.#request.namespace)?.object ?? null;
  }

  #matchesSelectors(
    { namespaceSelector, objectSelector }: AdmissionSelectors,
    object: AnyKubeObject | undefined,
  ): boolean {
    const { kind, namespace, before } = this.#request;
    const objects = [object ?? [], before ?? []].flat();
    if (!objects.some(({ metadata }) => matchesSelector(objectSelector, metadata.labels)))
      return false;
    if (kind === "Namespace")
      return matchesSelector(namespaceSelector, objects[0]?.metadata.labels);
    if (namespace === "") return true;
    const labels = this.#findNamespace()?.metadata.labels;
    return matchesSelector(
      namespaceSelector,
      labels ?? { "kubernetes.io/metadata.name": namespace },
    );
  }

  async #buildRequest(
    input: AnyKubeObject | undefined,
    apiVersion: string,
  ): Promise<UnstructuredObject> {
    const { kind, operation, subresource, namespace, before, dryRun, codec } = this.#request;
    const name = input?.metadata.name ?? this.#request.name;
    const object = input && (await codec.show(input, apiVersion));
    const oldObject = before && (await codec.show(before, apiVersion));
    const shown = object ?? oldObject ?? {};
    const [requested = apiVersion] = this.#request.apiVersions;
    const shownKind = { ...splitApiVersion(String(shown["apiVersion"])), kind: shown["kind"] };
    const { plural: resource } = getResourceInfo(kind);
    return {
      uid: generateUuid(this.#context.platform.random),
      kind: shownKind,
      resource: { ...splitApiVersion(apiVersion), resource },
      subResource: subresource,
      requestKind:
        shown["apiVersion"] === apiVersion
          ? { ...shownKind, ...splitApiVersion(requested) }
          : shownKind,
      requestResource: { ...splitApiVersion(requested), resource },
      requestSubResource: subresource,
      name,
      namespace: kind === "Namespace" ? name : namespace,
      operation,
      userInfo: this.#request.user ?? TOKEN_USER,
      object: object ?? null,
      oldObject: oldObject ?? null,
      dryRun,
      options: {
        apiVersion: "meta.k8s.io/v1",
        kind: `${OPTIONS_KINDS[operation]}Options`,
        ...(dryRun && { dryRun: ["All"] }),
        ...this.#request.options,
      },
    };
  }
}

/** Returns why a reply violates version `v1` of the protocol, if it does. */
function findProtocolFlaw({ reinvocationPolicy }: Webhook, reply: unknown): string | undefined {
  const { apiVersion, kind, response } = toObjectOrEmpty(reply);
  const { patch, patchType } = toObjectOrEmpty(response);
  if (apiVersion !== "admission.k8s.io/v1" || kind !== "AdmissionReview")
    return "it lacks the apiVersion or kind of the request";
  if (!patch) return undefined;
  if (reinvocationPolicy === undefined) return "a validating webhook may not return a patch";
  return patchType === "JSONPatch" ? undefined : "its patch lacks the patchType JSONPatch";
}

function createInternalError(message: string): StatusError {
  return new StatusError(500, "InternalError", `Internal error occurred: ${message}`);
}

function createDenial({ name }: Webhook, status: unknown): StatusError {
  const { code, reason, message } = toObjectOrEmpty(status);
  const [cause] = [message, reason].filter((text) => typeof text === "string" && text !== "");
  const prefix = `admission webhook "${name}" denied the request`;
  return new StatusError(
    typeof code === "number" && Number.isInteger(code) && code >= 400 && code < 600 ? code : 400,
    typeof reason === "string" ? reason : "",
    cause === undefined ? `${prefix} without explanation` : `${prefix}: ${cause}`,
  );
}
