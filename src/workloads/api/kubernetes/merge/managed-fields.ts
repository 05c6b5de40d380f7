import { getNestedField } from "../../../../lib/util/objects.ts";
import type { ManagedFieldsEntry } from "../../../../model/kubernetes/index.ts";
import {
  omitFields,
  type StructType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../model/kubernetes/schema/index.ts";
import { MAX_UPDATE_FIELD_MANAGERS } from "../limits.ts";
import {
  type FieldNode,
  type FieldPath,
  flattenObject,
  formatFieldSet,
  joinFieldPath,
  listChangedPaths,
  parseFieldSet,
} from "./field-paths.ts";

/** Identifies the client that performs a write, for the object's `managedFields`. */
export interface FieldManager {
  readonly name: string;
  readonly subresource: string | undefined;
  /** Whether only the `status` subresource writes the status. */
  readonly isStatusSeparate: boolean;
  readonly time: string;
  /** The stored version and schema of the object. */
  readonly apiVersion: string;
  readonly type: StructType;
}

/** A `managedFields` entry and the field paths that it owns. */
export interface FieldOwner {
  readonly entry: ManagedFieldsEntry;
  readonly paths: ReadonlySet<FieldPath>;
}

export type ManagedFieldsOperation = "Apply" | "Update";

const OWNABLE_METADATA = ["annotations", "finalizers", "generateName", "labels", "ownerReferences"];

/**
 * Updates `managedFields` after a create, replace or patch. The field manager becomes the owner of
 * the fields that it changed.
 */
export function* recordManagedFieldsUpdate(
  live: UnstructuredObject | undefined,
  object: UnstructuredObject,
  manager: FieldManager,
): Generator<void, UnstructuredObject> {
  const before = yield* flattenManagedFields(live, manager);
  const after = yield* flattenManagedFields(object, manager);
  const changed = new Set(listChangedPaths(before, after));
  yield;
  // Prefer the `managedFields` in the request, because a client may rewrite them. kubectl does so
  // when it migrates an object to server-side apply.
  const hasEntries = getNestedField(object, "metadata.managedFields") !== undefined;
  const owners = (yield* readFieldOwners(hasEntries ? object : live)).map((owner) =>
    removeOwnedPaths(owner, (path) => changed.has(path) || (before.has(path) && !after.has(path))),
  );
  yield;
  if (changed.size === 0) return yield* setManagedFields(object, owners);
  const previous = owners.find((owner) => isSameFieldManager(owner, manager, "Update"));
  const own = createFieldOwner(manager, "Update", [...(previous?.paths ?? []), ...changed]);
  return yield* setManagedFields(object, [...owners.filter((owner) => owner !== previous), own]);
}

/** Returns the values that the manager can own, based on the subresource that it writes to. */
export function* flattenManagedFields(
  object: UnstructuredObject | undefined,
  { subresource, isStatusSeparate, type }: FieldManager,
): Generator<void, ReadonlyMap<FieldPath, FieldNode>> {
  const { status, ...rest } = omitFields(object ?? {}, "apiVersion", "kind");
  const metadata = Object.fromEntries(
    Object.entries(toObjectOrEmpty(rest["metadata"])).filter(([key]) =>
      OWNABLE_METADATA.includes(key),
    ),
  );
  const nodes = yield* flattenObject(
    subresource === "status"
      ? { status }
      : { ...rest, metadata, ...(!isStatusSeparate && { status }) },
    type,
  );
  for (const name of ["metadata", "spec", "status"]) nodes.delete(joinFieldPath("", `f:${name}`));
  return nodes;
}

export function* readFieldOwners(
  object: UnstructuredObject | undefined,
): Generator<void, readonly FieldOwner[]> {
  // The cast is safe, because the decoder has already validated the entries.
  const entries = toArrayOrEmpty(
    getNestedField(object, "metadata.managedFields"),
  ) as readonly ManagedFieldsEntry[];
  const owners: FieldOwner[] = [];
  for (const entry of entries) owners.push({ entry, paths: yield* parseFieldSet(entry.fieldsV1) });
  return owners;
}

export function isSameFieldManager(
  { entry }: FieldOwner,
  manager: FieldManager,
  operation: ManagedFieldsOperation,
): boolean {
  return (
    entry.manager === manager.name &&
    entry.operation === operation &&
    entry.subresource === manager.subresource
  );
}

export function createFieldOwner(
  { name, apiVersion, time, subresource }: FieldManager,
  operation: ManagedFieldsOperation,
  paths: Iterable<FieldPath>,
): FieldOwner {
  const entry = { manager: name, operation, apiVersion, time, fieldsType: "FieldsV1" };
  return { entry: { ...entry, ...(subresource && { subresource }) }, paths: new Set(paths) };
}

export function removeOwnedPaths(
  { entry, paths }: FieldOwner,
  isLost: (path: FieldPath) => boolean,
): FieldOwner {
  return { entry, paths: new Set([...paths].filter((path) => !isLost(path))) };
}

/**
 * Sets `managedFields`. Entries for Apply operations come first, and managers that own no fields
 * are omitted.
 */
export function* setManagedFields(
  object: UnstructuredObject,
  owners: readonly FieldOwner[],
): Generator<void, UnstructuredObject> {
  const entries: ManagedFieldsEntry[] = [];
  for (const { entry, paths } of owners) {
    yield;
    if (paths.size > 0) entries.push({ ...entry, fieldsV1: yield* formatFieldSet(paths) });
  }
  const managedFields = [
    ...entries.filter(({ operation }) => operation === "Apply"),
    ...entries.filter(({ operation }) => operation !== "Apply").slice(-MAX_UPDATE_FIELD_MANAGERS),
  ];
  return { ...object, metadata: { ...toObjectOrEmpty(object["metadata"]), managedFields } };
}
