import { isDeepStrictEqual } from "node:util";
import { inputQueue } from "../../../lib/platform/index.ts";
import { getNestedField } from "../../../lib/util/objects.ts";
import type { ResourceTarget } from "../../../model/index.ts";
import { formatTime } from "../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  createConflictError,
  decodeObject,
  normalizeObject,
  StatusError,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { checkDepthAndListLimits } from "./body.ts";
import type { ResourceClient, VersionedObject } from "./client.ts";
import { MAX_PATCH_ATTEMPTS } from "./limits.ts";
import { recordManagedFieldsUpdate } from "./merge/managed-fields.ts";
import { SERVED_RESOURCES } from "./resources.ts";
import { listWarnings } from "./warnings.ts";

const FIELD_MANAGER = "kvorum-ui";
/** A copy of the manifest, from which `kubectl apply` computes the fields to remove. */
const LAST_APPLIED_ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration";

export interface ObjectEdit {
  readonly target: ResourceTarget;
  /** The editable fields as they were when the edit began. */
  readonly base: unknown;
  readonly object: unknown;
  readonly dryRun: boolean;
  readonly now: number;
}

export interface EditResult {
  readonly object: UnstructuredObject;
  readonly warnings: readonly string[];
}

/** Omits the status and the metadata that the cluster or kubectl maintains. */
export function selectEditableFields(object: VersionedObject): UnstructuredObject {
  const { apiVersion, kind, metadata, status: _status, ...fields } = object;
  const { name, namespace, labels } = metadata;
  const { [LAST_APPLIED_ANNOTATION]: _applied, ...others } = metadata.annotations ?? {};
  const annotations = Object.keys(others).length > 0 ? others : undefined;
  const editable = { name, namespace, labels, annotations };
  // The round trip drops undefined fields, so that the result equals the copy that a client has.
  return JSON.parse(JSON.stringify({ apiVersion, kind, metadata: editable, ...fields }));
}

/**
 * Replaces the editable fields of a built-in object, as `kubectl edit` does. Throws a `StatusError`
 * with code 409 if they no longer equal `base`. A change of the status is not a conflict.
 */
export async function editObject(client: ResourceClient, edit: ObjectEdit): Promise<EditResult> {
  const { target, base, dryRun } = edit;
  for (let attempt = 1; ; attempt++) {
    const live = await client.get(target);
    if (
      !(await inputQueue.call(client.token, () =>
        isDeepStrictEqual(selectEditableFields(live), base),
      ))
    )
      throw createConflictError(target);
    const object = await inputQueue.run(client.token, applyEdit(live, edit));
    const seen = Number(live.metadata.resourceVersion);
    const warnings: string[] = [];
    client.onWarning = (warning) => warnings.push(warning);
    try {
      const stored = await client.write({ target, object, seen, status: false, dryRun });
      warnings.push(...listWarnings(stored.object));
      return { object: selectEditableFields(stored.object), warnings };
    } catch (error) {
      const isRace = error instanceof StatusError && error.failure.code === 409;
      if (!isRace || attempt === MAX_PATCH_ATTEMPTS) throw error;
    }
  }
}

function* applyEdit(live: VersionedObject, edit: ObjectEdit): Generator<void, UnstructuredObject> {
  const resource = SERVED_RESOURCES.find(({ kind }) => kind === edit.target.kind);
  if (resource === undefined) throw createBadRequestError("Use kubectl to edit custom objects");
  const { apiVersion, type } = resource.stored;
  const { value, unknownFields } = decodeObject(checkDepthAndListLimits(edit.object), type);
  if (unknownFields.length > 0)
    throw createBadRequestError(`Unknown field ${JSON.stringify(unknownFields[0])}`);
  const { labels, annotations, ...fixed } = toObjectOrEmpty(value["metadata"]);
  const fixedPaths = [
    "apiVersion",
    "kind",
    ...Object.keys(fixed).map((key) => `metadata.${key}`),
    ...("status" in toObjectOrEmpty(edit.object) ? ["status"] : []),
  ];
  for (const path of fixedPaths)
    if (!isDeepStrictEqual(getNestedField(value, path), getNestedField(live, path)))
      throw createBadRequestError(`The field "${path}" cannot be edited`);
  yield;
  const applied = live.metadata.annotations?.[LAST_APPLIED_ANNOTATION];
  const metadata = {
    ...live.metadata,
    labels: toObjectOrEmpty(labels),
    annotations: {
      ...(applied !== undefined && { [LAST_APPLIED_ANNOTATION]: applied }),
      ...toObjectOrEmpty(annotations),
    },
  };
  return yield* recordManagedFieldsUpdate(live, normalizeObject({ ...value, metadata }, type), {
    name: FIELD_MANAGER,
    subresource: undefined,
    isStatusSeparate: true,
    time: formatTime(edit.now),
    apiVersion,
    type,
  });
}
