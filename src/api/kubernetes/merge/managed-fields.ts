import type { ManagedFieldsEntry } from "../../../model/kubernetes/index.ts";
import {
  asFields,
  asList,
  type Fields,
  getPath,
  omitFields,
  type StructType,
} from "../../../model/kubernetes/schema/index.ts";
import { MAX_UPDATE_MANAGERS } from "../limits.ts";
import {
  type FieldNode,
  type FieldPath,
  flattenObject,
  formatFieldSet,
  joinPath,
  listChangedPaths,
  parseFieldSet,
} from "./field-paths.ts";

/** The author of a write. */
export interface FieldManager {
  readonly name: string;
  readonly subresource: string | undefined;
  readonly time: string;
  /** The stored version and schema of the object. */
  readonly apiVersion: string;
  readonly type: StructType;
}

/** A `managedFields` entry and the field paths that it owns. */
export interface Owner {
  readonly entry: ManagedFieldsEntry;
  readonly paths: ReadonlySet<FieldPath>;
}

export type Operation = "Apply" | "Update";

const OWNABLE_METADATA = ["annotations", "finalizers", "generateName", "labels", "ownerReferences"];

/**
 * Updates `managedFields` after a create, replace or patch. The field manager becomes the owner of
 * the fields that it changed.
 */
export function trackUpdate(
  live: Fields | undefined,
  object: Fields,
  manager: FieldManager,
): Fields {
  const before = flattenOwnable(live, manager);
  const after = flattenOwnable(object, manager);
  const changed = new Set(listChangedPaths(before, after));
  // Prefer the `managedFields` in the request, because a client may rewrite them. kubectl does so
  // when it migrates an object to server-side apply.
  const hasEntries = getPath(object, "metadata.managedFields") !== undefined;
  const owners = readOwners(hasEntries ? object : live).map((owner) =>
    withoutPaths(owner, (path) => changed.has(path) || (before.has(path) && !after.has(path))),
  );
  if (changed.size === 0) return withOwners(object, owners);
  const previous = owners.find((owner) => isSameManager(owner, manager, "Update"));
  const own = createOwner(manager, "Update", [...(previous?.paths ?? []), ...changed]);
  return withOwners(object, [...owners.filter((owner) => owner !== previous), own]);
}

/** Returns the values that the manager can own, based on the subresource that it writes to. */
export function flattenOwnable(
  object: Fields | undefined,
  { subresource, type }: FieldManager,
): ReadonlyMap<FieldPath, FieldNode> {
  const { status, ...rest } = omitFields(object ?? {}, "apiVersion", "kind");
  const metadata = Object.fromEntries(
    Object.entries(asFields(rest["metadata"])).filter(([key]) => OWNABLE_METADATA.includes(key)),
  );
  const nodes = new Map(
    flattenObject(subresource === "status" ? { status } : { ...rest, metadata }, type),
  );
  for (const name of ["metadata", "spec", "status"]) nodes.delete(joinPath("", `f:${name}`));
  return nodes;
}

export function readOwners(object: Fields | undefined): readonly Owner[] {
  // The cast is safe, because the decoder has already validated the entries.
  const entries = asList(
    getPath(object, "metadata.managedFields"),
  ) as readonly ManagedFieldsEntry[];
  return entries.map((entry) => ({ entry, paths: new Set(parseFieldSet(entry.fieldsV1)) }));
}

export function isSameManager(
  { entry }: Owner,
  manager: FieldManager,
  operation: Operation,
): boolean {
  return (
    entry.manager === manager.name &&
    entry.operation === operation &&
    entry.subresource === manager.subresource
  );
}

export function createOwner(
  { name, apiVersion, time, subresource }: FieldManager,
  operation: Operation,
  paths: Iterable<FieldPath>,
): Owner {
  const entry = { manager: name, operation, apiVersion, time, fieldsType: "FieldsV1" };
  return { entry: { ...entry, ...(subresource && { subresource }) }, paths: new Set(paths) };
}

export function withoutPaths({ entry, paths }: Owner, isLost: (path: FieldPath) => boolean): Owner {
  return { entry, paths: new Set([...paths].filter((path) => !isLost(path))) };
}

/**
 * Sets `managedFields`. Entries for Apply operations come first, and managers that own no fields
 * are omitted.
 */
export function withOwners(object: Fields, owners: readonly Owner[]): Fields {
  const entries = owners
    .filter(({ paths }) => paths.size > 0)
    .map(({ entry, paths }) => ({ ...entry, fieldsV1: formatFieldSet(paths) }));
  const managedFields = [
    ...entries.filter(({ operation }) => operation === "Apply"),
    ...entries.filter(({ operation }) => operation !== "Apply").slice(-MAX_UPDATE_MANAGERS),
  ];
  return { ...object, metadata: { ...asFields(object["metadata"]), managedFields } };
}
