import { inputQueue } from "../../../lib/platform/index.ts";
import { getNestedField } from "../../../lib/util/objects.ts";
import type { ResourceTarget } from "../../../model/index.ts";
import { formatTime, getResourceInfo } from "../../../model/kubernetes/index.ts";
import {
  applyJsonPatch,
  applyMergePatch,
  createBadRequestError,
  createConflictError,
  createInvalidObjectError,
  createNotFoundError,
  decodeObject,
  normalizeObject,
  StatusError,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { checkDepthAndListLimits, getMediaType, readObjectBody, readPatchBody } from "./body.ts";
import type { VersionedObject } from "./client.ts";
import { waitForLocalDefinition } from "./custom/resources.ts";
import { listNameConflictWarnings } from "./foreign-services.ts";
import type { ServedResource } from "./interfaces.ts";
import { MAX_FIELD_MANAGER_LENGTH, MAX_PATCH_ATTEMPTS, MAX_WARNINGS } from "./limits.ts";
import { applyConfiguration } from "./merge/apply.ts";
import { type FieldManager, recordManagedFieldsUpdate } from "./merge/managed-fields.ts";
import { applyStrategicPatch } from "./merge/strategic.ts";
import { type ApiRequest, isDryRun, parseBoolQueryParam, parseEnumParam } from "./request.ts";
import { createMethodNotAllowedError } from "./route.ts";
import { listWarnings } from "./warnings.ts";

const APPLY_PATCH_MEDIA_TYPE = "application/apply-patch+yaml";
const PATCHERS = {
  "application/json-patch+json": applyJsonPatch,
  "application/merge-patch+json": applyMergePatch,
  "application/strategic-merge-patch+json": applyStrategicPatch,
};
const PATCH_TYPES = [
  ...(Object.keys(PATCHERS) as (keyof typeof PATCHERS)[]),
  APPLY_PATCH_MEDIA_TYPE,
] as const;

/**
 * The alphabet for generated name suffixes. It has no vowels, so that a suffix does not spell a
 * word.
 */
const SUFFIX_ALPHABET = "bcdfghjklmnpqrstvwxz2456789";
const SUFFIX_LENGTH = 5;
const MAX_GENERATED_NAME_LENGTH = 63;

/** Returns the patch types of a resource. A strategic merge needs the schema of a built-in kind. */
export function listPatchTypes({
  custom,
}: ServedResource): readonly (typeof PATCH_TYPES)[number][] {
  return PATCH_TYPES.filter((type) => custom === undefined || !type.includes("strategic"));
}

export async function createObject(request: ApiRequest): Promise<object> {
  const { target } = request;
  if (getResourceInfo(target.kind).namespaced && target.namespace === "")
    throw createMethodNotAllowedError();
  const input = await readInput(request);
  if (getNestedField(input, "metadata.resourceVersion") !== undefined)
    throw createBadRequestError("resourceVersion should not be set on objects to be created");
  const name = String(getNestedField(input, "metadata.name") ?? generateName(request, input));
  request.audit.object = name;
  const named = { ...input, metadata: { ...toObjectOrEmpty(input["metadata"]), name } };
  const object = await inputQueue.run(
    request.client.token,
    convertInput(request, named, undefined),
  );
  const isNameGenerated = getNestedField(input, "metadata.name") === undefined;
  return store({ ...request, target: { ...target, name }, isNameGenerated }, object, undefined);
}

export async function replaceObject(request: ApiRequest): Promise<object> {
  const input = await readInput(request);
  const needsVersion = request.resource.custom !== undefined && request.subresource !== "scale";
  if (needsVersion && getNestedField(input, "metadata.resourceVersion") === undefined) {
    const message = "Invalid value: 0: must be specified for an update";
    const cause = { field: "metadata.resourceVersion", reason: "FieldValueInvalid", message };
    throw createInvalidObjectError(request.target, [cause], request.view.kind);
  }
  return updateObject(request, (live) => convertUpdate(request, input, live));
}

export async function patchObject(request: ApiRequest): Promise<object> {
  const { http, view, target, query } = request;
  const mediaType = getMediaType(http, listPatchTypes(request.resource));
  const patch = await readPatchBody(request, mediaType);
  if (mediaType === APPLY_PATCH_MEDIA_TYPE) return applyObject(request, patch);
  if (query.has("force"))
    throw createBadRequestError("force may not be specified for non-apply patch");
  return updateObject(request, function* (live) {
    if (live === undefined) throw createNotFoundError(target);
    const patched = PATCHERS[mediaType](view.present(live), patch, request.view.type);
    yield;
    checkDepthAndListLimits(patched);
    yield;
    const input = decodeInput(request, patched);
    yield;
    return yield* convertUpdate(request, input, live);
  });
}

async function applyObject(request: ApiRequest, patch: unknown): Promise<object> {
  const { view, target, query, subresource } = request;
  if (!query.get("fieldManager"))
    throw createBadRequestError("fieldManager is required for apply patch");
  const input = await inputQueue.call(request.client.token, () =>
    decodeInput(request, patch, true),
  );
  if (input["apiVersion"] === undefined || input["kind"] === undefined)
    throw createBadRequestError("apiVersion and kind must be set in an apply configuration");
  if (getNestedField(input, "metadata.managedFields") !== undefined)
    throw createBadRequestError("metadata.managedFields must be nil");
  const manager = getManager(request);
  const configuration = await inputQueue.call(
    request.client.token,
    () => decodeObject(view.store(input, undefined), manager.type, true).value,
  );
  return updateObject(request, function* (live) {
    if (live === undefined && subresource !== undefined) throw createNotFoundError(target);
    checkVersion(target, input, live);
    return yield* applyConfiguration(
      live,
      configuration,
      manager,
      parseBoolQueryParam(query, "force"),
    );
  });
}

/**
 * Reads, transforms and stores an object. Retries if a concurrent write changed the object in the
 * meantime.
 */
async function updateObject(
  request: ApiRequest,
  transform: (live: VersionedObject | undefined) => Generator<void, UnstructuredObject>,
): Promise<object> {
  for (let attempt = 1; ; attempt++) {
    const live = await request.client.find(request.target);
    const object = await inputQueue.run(request.client.token, transform(live));
    try {
      return await store(request, object, live);
    } catch (error) {
      const isRace = error instanceof StatusError && error.failure.code === 409;
      if (!isRace || attempt === MAX_PATCH_ATTEMPTS || request.http.res.destroyed) throw error;
    }
  }
}

function* convertUpdate(
  request: ApiRequest,
  input: UnstructuredObject,
  live: VersionedObject | undefined,
): Generator<void, UnstructuredObject> {
  if (live === undefined) throw createNotFoundError(request.target);
  checkVersion(request.target, input, live);
  return yield* convertInput(request, input, live);
}

/** Converts a decoded object to its stored form, and records the owners of its fields. */
function* convertInput(
  request: ApiRequest,
  input: UnstructuredObject,
  live: VersionedObject | undefined,
): Generator<void, UnstructuredObject> {
  const object = normalizeObject(request.view.store(input, live), request.resource.stored.type);
  yield;
  return yield* recordManagedFieldsUpdate(live, object, getManager(request));
}

async function readInput(request: ApiRequest): Promise<UnstructuredObject> {
  const body = await readObjectBody(request, request.view.type);
  return inputQueue.call(request.client.token, () => decodeInput(request, body));
}

async function store(
  request: ApiRequest & { readonly isNameGenerated?: boolean },
  object: UnstructuredObject,
  live: VersionedObject | undefined,
): Promise<object> {
  const { client, target, subresource, query, http, view } = request;
  const outcome = await client.write({
    target,
    object,
    seen: Number(live?.metadata.resourceVersion ?? 0),
    status: subresource === "status",
    scale: subresource === "scale",
    finalize: subresource === "finalize",
    fieldManager: query.get("fieldManager") ?? undefined,
    isNameGenerated: request.isNameGenerated,
    dryRun: isDryRun(query.getAll("dryRun")),
  });
  if (subresource === undefined) request.warnings.push(...listWarnings(outcome.object));
  if (live === undefined)
    request.warnings.push(...(await listNameConflictWarnings(client, target)));
  if (!outcome.isRemoved) await waitForLocalDefinition(request, outcome.object);
  http.status = live === undefined ? 201 : 200;
  return view.present(outcome.object);
}

/**
 * Decodes an object in the representation that the request uses, and checks that the object matches
 * the URL.
 */
function decodeInput(request: ApiRequest, body: unknown, partial = false): UnstructuredObject {
  const { view, target } = request;
  const { value, unknownFields } = decodeObject(body, request.view.type, partial);
  const expectations = [
    ["apiVersion", view.apiVersion],
    ["kind", view.kind],
    ["metadata.namespace", target.namespace],
    ["metadata.name", target.name],
  ] as const;
  for (const [path, expected] of expectations) {
    const actual = getNestedField(value, path) || expected;
    if (expected !== "" && actual !== expected)
      throw createBadRequestError(
        `${path} of the object (${actual}) does not match the URL (${expected})`,
      );
  }
  reportUnknownFields(request, unknownFields, partial);
  return value;
}

function reportUnknownFields(
  request: ApiRequest,
  paths: readonly string[],
  isApply: boolean,
): void {
  const { query, view, warnings } = request;
  const choice = parseEnumParam("fieldValidation", query.get("fieldValidation"), [
    "Ignore",
    "Warn",
    "Strict",
  ]);
  const messages = paths.slice(0, MAX_WARNINGS).map((path) => {
    const text = `unknown field ${JSON.stringify(path)}`;
    return isApply ? `${text} (.${path}: field not declared in schema)` : text;
  });
  if (messages.length > 0 && (choice === "Strict" || isApply))
    throw createBadRequestError(
      `the request cannot be handled as a ${view.kind}: strict decoding error: ${messages.join(", ")}`,
    );
  if (choice !== "Ignore") warnings.push(...messages);
}

function checkVersion(
  target: ResourceTarget,
  input: UnstructuredObject,
  live: VersionedObject | undefined,
): void {
  const version = getNestedField(input, "metadata.resourceVersion");
  if (version && live !== undefined && version !== live.metadata.resourceVersion)
    throw createConflictError(target);
}

function generateName({ random }: ApiRequest, input: UnstructuredObject): string {
  const prefix = getNestedField(input, "metadata.generateName");
  if (typeof prefix !== "string") return "";
  const suffix = Array.from({ length: SUFFIX_LENGTH }, () =>
    SUFFIX_ALPHABET.charAt(random.int(SUFFIX_ALPHABET.length)),
  );
  return prefix.slice(0, MAX_GENERATED_NAME_LENGTH - SUFFIX_LENGTH) + suffix.join("");
}

function getManager({ query, http, resource, subresource, clock }: ApiRequest): FieldManager {
  const program = http.get("user-agent").split("/")[0]?.slice(0, MAX_FIELD_MANAGER_LENGTH);
  const name = query.get("fieldManager") || program || "unknown";
  if (name.length > MAX_FIELD_MANAGER_LENGTH)
    throw createBadRequestError(
      `fieldManager may not be more than ${MAX_FIELD_MANAGER_LENGTH} characters`,
    );
  const { apiVersion, type } = resource.stored;
  const isStatusSeparate =
    resource.custom === undefined || resource.subresources.includes("status");
  return { name, subresource, isStatusSeparate, apiVersion, type, time: formatTime(clock.wall()) };
}
