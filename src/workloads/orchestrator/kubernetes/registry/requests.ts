import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  getResource,
  type MethodRequest,
  type ObjectDeletePrivileges,
  type ObjectWritePrivileges,
  type ResourceWriteResult,
} from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  findHostAccessSetting,
  findPodSpec,
  isCustomKind,
  type Kind,
  listContainers,
  type Pod,
  withApiAccess,
} from "../../../../model/kubernetes/index.ts";
import {
  createForbiddenError,
  getSchemaForKind,
  normalizeObject,
} from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { listClassWarnings } from "../network/known-classes.ts";
import { isControllerCreatedPod } from "../pod-tasks.ts";
import { hasApiAccess } from "../translate/api-access.ts";
import { Admission, type ReviewCodec } from "../webhooks/admission.ts";
import { CONFIGURATION_KINDS, listMatchingWebhooks } from "../webhooks/matching.ts";
import { type RegistryContext, reportFailure } from "./context.ts";
import { writeCustomObject } from "./custom-objects.ts";
import { commitDeletion, type DeleteRequest } from "./delete.ts";
import { listKeyAccessWarnings } from "./key-approval.ts";
import { listPodSecurityWarnings } from "./pod-security.ts";
import { ObjectCodec } from "./review-codec.ts";
import {
  checkPreconditions,
  decodeInput,
  planWrite,
  type WriteRequest,
  writeBuiltInObject,
} from "./write.ts";

const EXTENSION_KINDS: readonly Kind[] = ["CustomResourceDefinition", ...CONFIGURATION_KINDS];

/** Shows webhooks the `Eviction` for a pod. */
const EVICTION_CODEC: ReviewCodec = {
  show: async ({ metadata: { name, namespace } }) => ({
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { name, namespace },
  }),
  restore: async (_patched, pod) => pod,
};

/**
 * Passes an object through the mutating webhooks, validation and the validating webhooks, and
 * stores it. The caller's privileges are checked against the mutated object.
 */
export async function writeObject(
  context: RegistryContext,
  request: WriteRequest,
  privileges: ObjectWritePrivileges,
): Promise<ResourceWriteResult> {
  const { target, seen, status, scale, finalize, fieldManager, isNameGenerated, dryRun } = request;
  const isExtension = EXTENSION_KINDS.includes(target.kind);
  const view = context.view();
  const row = getResource(view.resources, target.kind, target.namespace, target.name);
  let warnings: string[] = [];
  const result = await reportFailure(async () => {
    const apiVersion = String(getNestedField(request.object, "apiVersion"));
    const codec = new ObjectCodec(context, target, apiVersion);
    const before = row && (await codec.convert(row.object));
    const admission = new Admission(context, {
      ...target,
      operation: seen === 0 ? "CREATE" : "UPDATE",
      subresource:
        (status && "status") || (scale && "scale") || (finalize && "finalize") || undefined,
      options: { fieldManager },
      isNameGenerated,
      apiVersions: codec.apiVersions,
      before,
      dryRun,
      user: privileges.user,
      codec: scale ? codec.forScale() : codec,
    });
    warnings = admission.warnings;
    if (!privileges.allowsHost) checkTemplateEdit(context, request, before);
    const isPlain = !admission.hasWebhooks && !isExtension && codec.definition === undefined;
    if (isPlain) return writeBuiltInObject(context, request, privileges);
    const input = codec.decode(request.object);
    checkPreconditions(view, request, input, row);
    const shown = seen === 0 ? withTokenMount(view, input) : input;
    const mutated = await admission.mutate(shown);
    let object = deepEqual(mutated, shown) ? input : mutated;
    if (isCustomKind(target.kind))
      return writeCustomObject(context, request, { codec, admission, input: object, before });
    if (isExtension && !status) {
      const { checkExtension } = await import("./schemas/extensions.ts");
      object = await checkExtension(context.platform.clock, object, before, warnings);
    }
    if (admission.hasWebhooks) {
      const decoded = { ...request, object: decodeInput(object, target) };
      await admission.validate(planWrite(context, context.view(), decoded, privileges).object);
    }
    return writeBuiltInObject(context, { ...request, object }, privileges);
  });
  if (result.kind === "stored" && !status && !scale)
    warnings.push(
      ...listPodSecurityWarnings(view, result.object, row?.object),
      ...(result.object.kind === "Ingress" ? listClassWarnings(view, result.object) : []),
      ...listImageWarnings(result.object, row?.object),
      ...listKeyAccessWarnings(result.object),
    );
  return warnings.length === 0 ? result : { ...result, warnings };
}

/** Warns about a new image for a workload's pod, whose containers follow only the template. */
function listImageWarnings(object: AnyKubeObject, before: AnyKubeObject | undefined): string[] {
  if (object.kind !== "Pod" || before?.kind !== "Pod" || !isControllerCreatedPod(before)) return [];
  const listImages = ({ spec }: Pod) => listContainers(spec).map(({ image }) => image);
  if (deepEqual(listImages(object), listImages(before))) return [];
  return ["The pod keeps running its previous image. Change the image of its workload instead"];
}

/** Adds the token's mount to a new pod, because injectors copy it to their own containers. */
function withTokenMount(view: WorkloadStateView, object: AnyKubeObject): AnyKubeObject {
  // The object has not been validated yet, so it may lack required fields.
  if (object.kind !== "Pod" || !object.spec?.containers?.every(({ image }) => image)) return object;
  const { metadata, spec } = object;
  if (!hasApiAccess({ view }, spec)) return object;
  const name = spec.serviceAccountName ?? "default";
  const account = getResource(view.resources, "ServiceAccount", metadata.namespace, name)?.object;
  return { ...object, spec: withApiAccess(spec, account) };
}

/** Deletes or evicts an object, unless a webhook refuses. */
export async function deleteObject(
  context: RegistryContext,
  request: DeleteRequest,
  privileges: ObjectDeletePrivileges,
): Promise<ResourceWriteResult> {
  const { target, evict, dryRun } = request;
  const object = getResource(
    context.view().resources,
    target.kind,
    target.namespace,
    target.name,
  )?.object;
  if (object === undefined) return commitDeletion(context, request, privileges);
  let warnings: string[] = [];
  const result = await reportFailure(async () => {
    const codec = new ObjectCodec(context, target, object.apiVersion);
    const { uid, resourceVersion, ...settings } = request.deletion;
    const preconditions = (uid ?? resourceVersion) && { uid, resourceVersion };
    const options = { ...settings, preconditions };
    const subject = evict
      ? ({
          operation: "CREATE",
          subresource: "eviction",
          before: undefined,
          codec: EVICTION_CODEC,
        } as const)
      : ({ operation: "DELETE", before: object, codec, options } as const);
    const { apiVersions } = codec;
    const { user } = privileges;
    const admission = new Admission(context, { ...target, ...subject, apiVersions, dryRun, user });
    warnings = admission.warnings;
    if (!admission.hasWebhooks) return commitDeletion(context, request, privileges);
    await admission.confirm(evict ? object : undefined);
    // The webhooks have not seen an object that has taken the name meanwhile.
    const deletion = { uid: object.metadata.uid, ...request.deletion };
    return commitDeletion(context, { ...request, deletion }, privileges);
  });
  return warnings.length === 0 ? result : { ...result, warnings };
}

/** Passes a TokenRequest through admission, and returns it with the patches of webhooks. */
export async function admitTokenRequest(
  context: RegistryContext,
  { target, spec }: MethodRequest<"Kubernetes.AdmitToken">,
  { user }: ObjectDeletePrivileges,
): Promise<ResourceWriteResult> {
  const [apiVersion, kind] = ["authentication.k8s.io/v1", "TokenRequest"];
  const metadata = { name: target.name, namespace: target.namespace };
  const restore = async (input: unknown) =>
    normalizeObject(input, getSchemaForKind(apiVersion, kind)) as object as AnyKubeObject;
  const admission = new Admission(context, {
    ...target,
    operation: "CREATE",
    subresource: "token",
    apiVersions: ["v1"],
    before: undefined,
    dryRun: false,
    user,
    codec: { show: async (object) => ({ ...object }), restore },
  });
  const result = await reportFailure(async () => {
    const object = await admission.mutate(await restore({ apiVersion, kind, metadata, spec }));
    await admission.validate(object);
    return { kind: "stored", object, index: 0 };
  });
  return { ...result, warnings: admission.warnings };
}

/**
 * Throws if a token without host access changes the labels or annotations of a pod template that
 * has it. They tell a webhook which containers to inject, and those would have that access too.
 */
function checkTemplateEdit(
  context: RegistryContext,
  { target, object, status }: WriteRequest,
  before: AnyKubeObject | undefined,
): void {
  const pod = before?.kind === "Pod" || status ? undefined : before && findPodSpec(before);
  const setting = pod && findHostAccessSetting(pod.spec);
  if (pod === undefined || setting === undefined) return;
  const path = pod.path.replace(/spec$/, "metadata");
  const isEdited = ["labels", "annotations"].some(
    (key) =>
      !deepEqual(
        getNestedField(object, `${path}.${key}`),
        getNestedField(before, `${path}.${key}`),
      ),
  );
  const subject = { kind: "Pod", operation: "CREATE", apiVersions: ["v1"] } as const;
  const webhooks = listMatchingWebhooks(
    context.view().resources,
    "MutatingWebhookConfiguration",
    subject,
  );
  if (isEdited && webhooks.length > 0)
    throw createForbiddenError(
      target,
      `changing ${path} requires a token with the ACL rule host = "write", because the pod has ${setting} and a webhook may add containers`,
    );
}
