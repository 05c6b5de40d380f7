import { TimeSlicer } from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  findDefinition,
  getResource,
  type MethodRequest,
  type MethodResponse,
  type ResourceWriteResult,
} from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  type CustomResourceDefinition,
  type DefinitionVersion,
  getServedNames,
  isCustomKind,
  type Kind,
} from "../../../../model/kubernetes/index.ts";
import {
  createInvalidObjectError,
  createNotFoundError,
  getVersionSchema,
  omitFields,
  StatusError,
  toObjectOrEmpty,
} from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { isTerminating, withMetadata } from "../objects.ts";
import type { Admission } from "../webhooks/admission.ts";
import { convertObjects } from "../webhooks/conversion.ts";
import { planAndCommitWrite, type RegistryContext } from "./context.ts";
import { enqueueLargeWrite, isLargeObject } from "./large-writes.ts";
import { prepareCreate, prepareStatusUpdate, prepareUpdate, withStatus } from "./prepare.ts";
import type { ObjectCodec } from "./review-codec.ts";
import { FieldErrorCollector } from "./validation/checker.ts";
import { validateMetadata } from "./validation/common.ts";
import { checkPreconditions, planUpdate, type WriteRequest } from "./write.ts";

/** A mutated custom object and its stored predecessor, both in the version of the request. */
interface CustomWrite {
  readonly codec: ObjectCodec;
  readonly admission: Admission;
  readonly input: AnyKubeObject;
  readonly before: AnyKubeObject | undefined;
}

/**
 * Validates a custom object in the version that the client sent, and stores it in the storage
 * version. The result has the client's version.
 */
export async function writeCustomObject(
  context: RegistryContext,
  request: WriteRequest,
  { codec, admission, input, before }: CustomWrite,
): Promise<ResourceWriteResult> {
  const { target, seen } = request;
  const { group, versions, names } = requireDefinition(
    context.view(),
    target.kind,
    seen === 0,
  ).spec;
  const version = codec.getVersion();
  const object =
    before !== undefined && request.status
      ? prepareStatusUpdate(input, before)
      : prepareObject(context, version, input, before);
  const check = new FieldErrorCollector();
  validateMetadata(object, before, check.at("metadata"));
  const { specReplicasPath, statusReplicasPath } = version.subresources?.scale ?? {};
  for (const path of [specReplicasPath, statusReplicasPath].flatMap((each) => each?.slice(1) ?? []))
    if (getNestedField(object, path) !== getNestedField(before, path))
      check.at(path).between(Number(getNestedField(object, path)), 0, 2 ** 31 - 1);
  const { ValueValidator } = await import("./schemas/values.ts");
  const schema = getVersionSchema(version);
  const validator = new ValueValidator(schema);
  const [value, stored] = [object, before].map((each) => each && { ...each, kind: names.kind });
  await new TimeSlicer(context.platform.clock).drive(
    validator.validate({ value, before: stored, schema, check }),
    "custom object validation",
  );
  if (check.errors.length > 0) throw createInvalidObjectError(target, check.errors, names.kind);
  await admission.validate(object);
  const storage = versions.find((each) => each.storage) ?? version;
  const converted = await codec.convert(object, `${group}/${storage.name}`);
  const commit = (): Promise<ResourceWriteResult> =>
    planAndCommitWrite(context, request, (view) => {
      requireDefinition(view, target.kind, seen === 0);
      const row = getResource(view.resources, target.kind, target.namespace, target.name);
      checkPreconditions(view, request, input, row);
      return planUpdate(converted, seen, row);
    });
  const result = await (isLargeObject(converted)
    ? enqueueLargeWrite(context.platform.clock, request, commit)
    : commit());
  return result.kind === "failed" ? result : { ...result, object };
}

/** Converts stored objects for a server that is answering a read. */
export async function convertCustomObjects(
  context: RegistryContext,
  { target: { kind }, objects, apiVersion }: MethodRequest<"Kubernetes.Convert">,
): Promise<MethodResponse<"Kubernetes.Convert">> {
  // Conversion reads only the metadata's fields, and stores nothing.
  const inputs: readonly object[] = objects.map(toObjectOrEmpty).map((object) => ({
    ...object,
    kind,
    metadata: toObjectOrEmpty(object["metadata"]),
  }));
  try {
    const definition = requireDefinition(context.view(), kind, false);
    return {
      objects: await convertObjects(context, definition, inputs as AnyKubeObject[], apiVersion),
    };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return { failure: error.failure };
  }
}

function requireDefinition(
  view: WorkloadStateView,
  kind: Kind,
  isCreating: boolean,
): CustomResourceDefinition {
  const definition = isCustomKind(kind) ? findDefinition(view.resources, kind) : undefined;
  if (definition === undefined || getServedNames(definition) === undefined)
    throw createNotFoundError({ kind, name: "" });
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
