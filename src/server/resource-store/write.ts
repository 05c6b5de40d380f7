import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  deleteResource,
  getResource,
  type MethodRequest,
  putResource,
  type ResourceRow,
  type ResourceTarget,
  type ResourceWriteResult,
} from "../../model/index.ts";
import {
  type AnyObject,
  findHostAccess,
  findPodSpec,
  getApiVersion,
  KINDS,
} from "../../model/kubernetes/index.ts";
import {
  alreadyExists,
  asFields,
  badRequest,
  conflict,
  exceedsDepth,
  forbidden,
  getKindType,
  getPath,
  invalid,
  normalizeObject,
  notFound,
  omitFields,
  tooLarge,
} from "../../model/kubernetes/schema/index.ts";
import type { SwarmView } from "../state/index.ts";
import { allocateService } from "./allocate.ts";
import { commitPlan, type ResourceStoreContext, type WritePlan } from "./context.ts";
import { isRemovable } from "./delete.ts";
import { MAX_OBJECT_BYTES, MAX_OBJECT_DEPTH } from "./limits.ts";
import { prepareCreate, prepareStatusUpdate, prepareUpdate, withGeneration } from "./prepare.ts";
import { validateObject } from "./validation/index.ts";

type WriteRequest = Omit<MethodRequest<"Kubernetes.Write">, "options">;

/**
 * Decodes an object, fills in defaults, validates it and stores it. If the object is unchanged,
 * nothing is committed.
 */
export function writeObject(
  context: ResourceStoreContext,
  request: WriteRequest,
): Promise<ResourceWriteResult> {
  return commitPlan(context, request, (view) => planWrite(context, view, request));
}

function planWrite(
  context: ResourceStoreContext,
  view: SwarmView,
  request: WriteRequest,
): WritePlan {
  const { target, seen } = request;
  const input = decodeInput(request.object, target);
  const row = getResource(view.resources, target.kind, target.namespace, target.name);
  checkPreconditions(view, request, input, row);
  const before = row?.object;
  if (before !== undefined && request.status)
    return planUpdate(prepareStatusUpdate(input, before), seen, row);
  const prepared =
    before === undefined ? prepareCreate(context, view, input) : prepareUpdate(input, before);
  const allocated =
    prepared.kind === "Service"
      ? allocateService(prepared, { view, random: context.platform.random })
      : prepared;
  const errors = validateObject(allocated, before);
  if (errors.length > 0) throw invalid(target, errors);
  if (!context.allowsHost) rejectHostAccess(target, allocated, before);
  return planUpdate(withGeneration(allocated, before), seen, row);
}

function planUpdate(object: AnyObject, seen: number, row: ResourceRow | undefined): WritePlan {
  if (row !== undefined && isRemovable(object))
    return { kind: "deleted", object, seen, changes: [deleteResource(row)] };
  const changes = deepEqual(object, row?.object) ? [] : [putResource(object, seen)];
  return { kind: "stored", object, seen, changes };
}

/**
 * Decodes an object and ensures that it refers to the target for which the request was authorized.
 */
function decodeInput(input: unknown, { kind, namespace, name }: ResourceTarget): AnyObject {
  if (exceedsDepth(input, MAX_OBJECT_DEPTH))
    throw badRequest(`the object is nested more than ${MAX_OBJECT_DEPTH} levels deep`);
  if (KINDS[kind].namespaced === (namespace === ""))
    throw badRequest(`the namespace does not match the scope of ${kind}`);
  const apiVersion = getApiVersion(kind);
  const metadata = {
    ...omitFields(asFields(getPath(input, "metadata")), "namespace", "resourceVersion", "selfLink"),
    name,
    namespace,
  };
  const bound = {
    apiVersion,
    kind,
    ...omitFields(asFields(input), "apiVersion", "kind"),
    metadata,
  };
  const object = normalizeObject(bound, getKindType(apiVersion, kind));
  if (Buffer.byteLength(JSON.stringify(object)) > MAX_OBJECT_BYTES)
    throw tooLarge(`the limit for an object is ${MAX_OBJECT_BYTES} bytes`);
  // The schema has checked the type of every field. Validation checks that required ones exist.
  return object as unknown as AnyObject;
}

function checkPreconditions(
  view: SwarmView,
  { target, seen }: WriteRequest,
  { metadata: { uid } }: AnyObject,
  row: ResourceRow | undefined,
): void {
  if (seen === 0) {
    checkNamespace(view, target);
    if (row !== undefined) throw alreadyExists(target);
    return;
  }
  if (row === undefined) throw notFound(target);
  if (row.modifyIndex !== seen) throw conflict(target);
  const stored = row.object.metadata.uid;
  if (uid !== undefined && uid !== stored)
    throw conflict(target, `Precondition failed: UID in object: ${uid}, stored UID: ${stored}`);
}

function checkNamespace({ resources }: SwarmView, target: ResourceTarget): void {
  const name = target.namespace;
  // Assume that the `default` namespace exists. A controller creates it, but may not have done so
  // before the first request.
  if (name === "" || name === "default") return;
  const namespace = getResource(resources, "Namespace", undefined, name)?.object;
  if (namespace === undefined) throw notFound({ kind: "Namespace", name });
  if (namespace.metadata.deletionTimestamp !== undefined)
    throw forbidden(
      target,
      `unable to create new content in namespace ${name} because it is being terminated`,
    );
}

/**
 * Rejects a pod spec with host access if the spec is new or has changed. Scaling an existing
 * workload that has host access is allowed.
 */
function rejectHostAccess(
  target: ResourceTarget,
  object: AnyObject,
  before: AnyObject | undefined,
): void {
  const spec = findPodSpec(object)?.spec;
  const isEdited = spec !== undefined && !deepEqual(spec, before && findPodSpec(before)?.spec);
  const podSetting = isEdited ? findHostAccess(spec) : undefined;
  const isHostVolume =
    object.kind === "PersistentVolume" && (object.spec.hostPath ?? object.spec.local) !== undefined;
  const setting = isHostVolume ? "a host directory" : podSetting;
  if (setting !== undefined)
    throw forbidden(target, `${setting} requires a token with the ACL rule host = "write"`);
}
