import { waitForTimeSlice } from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  buildResourceDeleteChange,
  buildResourcePutChange,
  getResource,
  type MethodRequest,
  type ObjectWritePrivileges,
  type ResourceRow,
  type ResourceTarget,
  type ResourceWriteResult,
} from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  asDefinition,
  getApiVersion,
  getResourceInfo,
  isResourceKind,
} from "../../../../model/kubernetes/index.ts";
import {
  createAlreadyExistsError,
  createBadRequestError,
  createConflictError,
  createForbiddenError,
  createInvalidObjectError,
  createNotFoundError,
  createRequestTooLargeError,
  exceedsDepth,
  getSchemaForKind,
  MAX_BODY_DEPTH,
  normalizeObject,
  omitFields,
  type StructType,
  toObjectOrEmpty,
} from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { withDefinitionStatus } from "../definitions.ts";
import { findLimitViolation, listLimits } from "../quotas/limit-ranges.ts";
import { changesOperatorLimit, withLimitOwner } from "../quotas/ownership.ts";
import { allocateClusterIpAndNodePorts } from "./allocate.ts";
import { planAndCommitWrite, type RegistryContext, type WritePlan } from "./context.ts";
import { canDeleteImmediately } from "./delete.ts";
import { approveKeyAccess } from "./key-approval.ts";
import { enqueueLargeWrite, isLargeObject } from "./large-writes.ts";
import { MAX_OBJECT_BYTES } from "./limits.ts";
import { withOptInMark } from "./namespace-labels.ts";
import { findPodSecurityDenial, withPodSecurityOwner } from "./pod-security.ts";
import {
  bumpGenerationIfSpecChanged,
  prepareCreate,
  prepareStatusUpdate,
  prepareUpdate,
  withStatusMetadata,
} from "./prepare.ts";
import { findMissingPrivilege, withAddressTrust, withNameSuffixMark } from "./privileges.ts";
import { validateObject } from "./validation/index.ts";

export type WriteRequest = Omit<MethodRequest<"Kubernetes.Write">, "options">;

/**
 * Decodes an object, fills in defaults, validates it and stores it. If the object is unchanged,
 * nothing is committed.
 */
export async function writeBuiltInObject(
  context: RegistryContext,
  request: WriteRequest,
  privileges: ObjectWritePrivileges,
): Promise<ResourceWriteResult> {
  const commit = (object: AnyKubeObject): Promise<ResourceWriteResult> =>
    planAndCommitWrite(context, request, (view) =>
      planWrite(context, view, { ...request, object }, privileges),
    );
  if (!isLargeObject(request.object)) return commit(decodeInput(request.object, request.target));
  const { clock } = context.platform;
  return enqueueLargeWrite(clock, request, async () => {
    const input = decodeInput(request.object, request.target);
    await waitForTimeSlice(clock);
    return commit(input);
  });
}

/** Plans the write of an object that `decodeInput` has returned. */
export function planWrite(
  context: RegistryContext,
  view: WorkloadStateView,
  request: WriteRequest & { readonly object: AnyKubeObject },
  privileges: ObjectWritePrivileges,
): WritePlan {
  const { target, seen, object: input } = request;
  const row = getResource(view.resources, target.kind, target.namespace, target.name);
  checkPreconditions(view, request, input, row);
  const before = row?.object;
  let prepared: AnyKubeObject;
  if (before === undefined) prepared = prepareCreate(context, view, input);
  else if (request.status) {
    const updated = prepareStatusUpdate(input, before);
    prepared = withStatusMetadata(updated, input);
    if (prepared === updated && !changesOperatorLimit(view, updated, before))
      return planUpdate(updated, seen, row);
  } else prepared = prepareUpdate(input, before);
  // This precedes validation, because a replaced Job must have the same template as before.
  const approved = approveKeyAccess(context, view, { object: prepared, before, privileges });
  const allocated =
    prepared.kind === "Service"
      ? allocateClusterIpAndNodePorts(prepared, { view, random: context.platform.random })
      : approved.object;
  const errors = validateObject(allocated, before);
  if (errors.length > 0) throw createInvalidObjectError(target, errors);
  const [oldSize, size] = [before, input].map((of) => getNestedField(of, "spec.resources"));
  const limits = before && deepEqual(oldSize, size) ? [] : listLimits(view, target.namespace);
  const denial =
    findMissingPrivilege(view, allocated, before, privileges) ??
    findLimitViolation(allocated, limits) ??
    findPodSecurityDenial(view, allocated, before);
  if (denial !== undefined) throw createForbiddenError(target, denial);
  const trusted = withAddressTrust(allocated, before, privileges);
  const named = withNameSuffixMark(trusted, before, privileges);
  const marked = withOptInMark(view, named, before, privileges);
  const owned = withPodSecurityOwner(marked, before, privileges);
  const object = bumpGenerationIfSpecChanged(withLimitOwner(owned, before, privileges), before);
  const definition = asDefinition(object);
  const now = context.platform.clock.wall();
  const withStatus = definition ? withDefinitionStatus(definition, view.resources, now) : object;
  const plan = planUpdate(withStatus, seen, row);
  return { ...plan, changes: [...plan.changes, ...approved.changes] };
}

export function planUpdate(
  object: AnyKubeObject,
  seen: number,
  row: ResourceRow | undefined,
): WritePlan {
  if (row !== undefined && canDeleteImmediately(object))
    return { kind: "deleted", object, seen, changes: [buildResourceDeleteChange(row)] };
  const changes = deepEqual(object, row?.object) ? [] : [buildResourcePutChange(object, seen)];
  return { kind: "stored", object, seen, changes };
}

/**
 * Decodes an object and checks that it matches the kind, namespace and name for which the request
 * was authorized.
 */
export function decodeInput(
  input: unknown,
  { kind, namespace, name }: ResourceTarget,
  custom?: { readonly apiVersion: string; readonly type: StructType },
): AnyKubeObject {
  if (exceedsDepth(input, MAX_BODY_DEPTH))
    throw createBadRequestError(`the object is nested more than ${MAX_BODY_DEPTH} levels deep`);
  if (getResourceInfo(kind).namespaced === (namespace === ""))
    throw createBadRequestError(`the namespace does not match the scope of ${kind}`);
  const builtIn = isResourceKind(kind) ? getApiVersion(kind) : undefined;
  const apiVersion = custom?.apiVersion ?? builtIn;
  if (apiVersion === undefined) throw createNotFoundError({ kind, name });
  const metadata = {
    ...omitFields(
      toObjectOrEmpty(getNestedField(input, "metadata")),
      "namespace",
      "resourceVersion",
      "selfLink",
    ),
    name,
    namespace,
  };
  const bound = {
    apiVersion,
    kind,
    ...omitFields(toObjectOrEmpty(input), "apiVersion", "kind"),
    metadata,
  };
  const object = normalizeObject(bound, custom?.type ?? getSchemaForKind(apiVersion, kind));
  if (Buffer.byteLength(JSON.stringify(object)) > MAX_OBJECT_BYTES)
    throw createRequestTooLargeError(`the limit for an object is ${MAX_OBJECT_BYTES} bytes`);
  // The schema has checked the type of every field. Validation checks that required ones exist.
  return object as unknown as AnyKubeObject;
}

export function checkPreconditions(
  view: WorkloadStateView,
  { target, seen }: WriteRequest,
  { metadata: { uid } }: AnyKubeObject,
  row: ResourceRow | undefined,
): void {
  if (seen === 0) {
    checkNamespace(view, target);
    if (row !== undefined) throw createAlreadyExistsError(target);
    return;
  }
  if (row === undefined) throw createNotFoundError(target);
  if (row.modifyIndex !== seen) throw createConflictError(target);
  const stored = row.object.metadata.uid;
  if (uid !== undefined && uid !== stored)
    throw createConflictError(
      target,
      `Precondition failed: UID in object: ${uid}, stored UID: ${stored}`,
    );
}

function checkNamespace({ resources }: WorkloadStateView, target: ResourceTarget): void {
  const name = target.namespace;
  // Assume that the `default` namespace exists. A controller creates it, but may not have done so
  // before the first request.
  if (name === "" || name === "default") return;
  const namespace = getResource(resources, "Namespace", undefined, name)?.object;
  if (namespace === undefined) throw createNotFoundError({ kind: "Namespace", name });
  if (namespace.metadata.deletionTimestamp !== undefined)
    throw createForbiddenError(
      target,
      `unable to create new content in namespace ${name} because it is being terminated`,
    );
}
