import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { findDefinition, getResource, type ResourceWriteResult } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  type CustomKind,
  type CustomResourceDefinition,
  type DefinitionVersion,
  getDefinitionName,
  getServedNames,
} from "../../../model/kubernetes/index.ts";
import {
  convertWithoutWebhook,
  createInvalidObjectError,
  createNotFoundError,
  getCustomType,
  getNestedField,
  omitFields,
  StatusError,
} from "../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTerminating, withMetadata } from "../objects.ts";
import { planAndCommitWrite, type RegistryContext } from "./context.ts";
import { prepareCreate, prepareStatusUpdate, prepareUpdate, withStatus } from "./prepare.ts";
import { FieldErrorCollector } from "./validation/checker.ts";
import { validateMetadata } from "./validation/common.ts";
import { checkPreconditions, decodeInput, planUpdate, type WriteRequest } from "./write.ts";

/**
 * Validates a custom object in the version that the client sent, and stores it in the storage
 * version. The result has the client's version.
 */
export async function writeCustomObject(
  context: RegistryContext,
  kind: CustomKind,
  request: WriteRequest,
): Promise<ResourceWriteResult> {
  const { target, seen } = request;
  const view = context.view();
  const definition = requireDefinition(view, kind, seen === 0);
  const { group, versions, names } = definition.spec;
  const apiVersion = String(getNestedField(request.object, "apiVersion"));
  const version = versions.find(({ name, served }) => served && `${group}/${name}` === apiVersion);
  if (version === undefined) throw createNotFoundError(target);
  const input = decodeInput(request.object, target, { apiVersion, type: getCustomType(version) });
  const row = getResource(view.resources, kind, target.namespace, target.name);
  checkPreconditions(view, request, input, row);
  const before = row && convertWithoutWebhook(row.object, definition, version);
  const object =
    before !== undefined && request.status
      ? prepareStatusUpdate(input, before)
      : prepareObject(context, version, input, before);
  const check = new FieldErrorCollector();
  validateMetadata(object, before, check.at("metadata"));
  if (check.errors.length > 0) throw createInvalidObjectError(target, check.errors, names.kind);
  const storage = versions.find((each) => each.storage) ?? version;
  const stored = convertWithoutWebhook(object, definition, storage);
  const result = await planAndCommitWrite(context, request, (current) => {
    requireDefinition(current, kind, seen === 0);
    const currentRow = getResource(current.resources, kind, target.namespace, target.name);
    checkPreconditions(current, request, input, currentRow);
    return planUpdate(stored, seen, currentRow);
  });
  return result.kind === "failed" ? result : { ...result, object };
}

function requireDefinition(
  view: WorkloadStateView,
  kind: CustomKind,
  isCreating: boolean,
): CustomResourceDefinition {
  const definition = findDefinition(view.resources, kind);
  if (definition === undefined || getServedNames(definition) === undefined)
    throw createNotFoundError({ kind: "CustomResourceDefinition", name: getDefinitionName(kind) });
  if (isCreating && isTerminating(definition)) {
    const message = "create not allowed while custom resource definition is terminating";
    throw new StatusError(405, "MethodNotAllowed", message);
  }
  return definition;
}

/**
 * Sets the fields that the server owns. Without a `status` subresource, the status is an ordinary
 * field, and a change to it increments the generation.
 */
function prepareObject(
  context: RegistryContext,
  { subresources }: DefinitionVersion,
  input: AnyKubeObject,
  before: AnyKubeObject | undefined,
): AnyKubeObject {
  const prepared =
    before === undefined
      ? prepareCreate(context, context.view(), input)
      : prepareUpdate(input, before);
  const object = subresources?.status
    ? prepared
    : withStatus(prepared, getNestedField(input, "status"));
  if (
    before !== undefined &&
    deepEqual(omitFields(object, "metadata"), omitFields(before, "metadata"))
  )
    return object;
  return withMetadata(object, { generation: (before?.metadata.generation ?? 0) + 1 });
}
