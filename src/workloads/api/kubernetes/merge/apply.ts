import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  getChildType,
  normalizeObject,
  StatusError,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
  type ValueType,
} from "../../../../model/kubernetes/schema/index.ts";
import {
  addAncestorFieldPaths,
  type FieldNode,
  type FieldPath,
  formatFieldPath,
  isNamedField,
  joinFieldPath,
  listChangedPaths,
  listChildFields,
} from "./field-paths.ts";
import { indexListItemsByKey, orderMergedListItems } from "./lists.ts";
import {
  createFieldOwner,
  type FieldManager,
  type FieldOwner,
  flattenManagedFields,
  isSameFieldManager,
  readFieldOwners,
  removeOwnedPaths,
  setManagedFields,
} from "./managed-fields.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

/**
 * Performs a server-side apply: merges the configuration into the live object. A field is removed
 * if this manager was its only owner and the configuration no longer contains it. Throws 409 if the
 * configuration would change a field that another manager owns, unless `force` is set. Returns a
 * normalized object.
 */
export function* applyConfiguration(
  live: UnstructuredObject | undefined,
  configuration: UnstructuredObject,
  manager: FieldManager,
  force: boolean,
): Generator<void, UnstructuredObject> {
  const { type } = manager;
  const owners = yield* readFieldOwners(live);
  const previous = owners.find((owner) => isSameFieldManager(owner, manager, "Apply"));
  const others = owners.filter((owner) => owner !== previous);
  const applied = listAppliedPaths(yield* flattenManagedFields(configuration, manager));
  yield;
  const wanted = yield* addAncestorFieldPaths([
    ...applied,
    ...others.flatMap(({ paths }) => [...paths]),
  ]);
  const abandoned = [...(yield* addAncestorFieldPaths(previous?.paths ?? []))].filter(
    (path) => !wanted.has(path),
  );
  yield;
  const merged = mergeValue(live, configuration, type);
  yield;
  const pruned = abandoned.length === 0 ? merged : prune(merged, type, "", new Set(abandoned));
  yield;
  const object = normalizeObject(pruned, type);
  yield;

  const before = yield* flattenManagedFields(live, manager);
  const after = yield* flattenManagedFields(object, manager);
  const changed = new Set(listChangedPaths(before, after));
  yield;
  const isRemoved = (path: FieldPath): boolean => before.has(path) && !after.has(path);
  const isContested = (path: FieldPath): boolean =>
    applied.has(path) && (changed.has(path) || isRemoved(path));
  if (!force)
    rejectConflicts(
      others.filter((owner) => !isSuperseded(owner, manager, live)),
      isContested,
    );

  yield;
  const isNoop =
    changed.size === 0 && before.size === after.size && previous?.paths.size === applied.size;
  const own = isNoop
    ? { ...previous, paths: applied }
    : createFieldOwner(manager, "Apply", applied);
  const updated = owners.map((owner) =>
    owner === previous
      ? own
      : removeOwnedPaths(owner, (path) => isContested(path) || isRemoved(path)),
  );
  return yield* setManagedFields(object, previous === undefined ? [...updated, own] : updated);
}

/**
 * Returns the paths that a manager owns after applying a configuration: leaf values, list items and
 * empty objects. The manager does not own their parent objects.
 */
function listAppliedPaths(nodes: ReadonlyMap<FieldPath, FieldNode>): ReadonlySet<FieldPath> {
  const owned = [...nodes].filter(
    ([path, { isLeaf, value }]) =>
      isLeaf || !isNamedField(path) || Object.keys(value ?? {}).length === 0,
  );
  return new Set(owned.map(([path]) => path));
}

function mergeValue(live: unknown, applied: unknown, type: ValueType | undefined): unknown {
  const children = listChildFields(applied, type);
  if (children === undefined) return applied;
  if (type?.kind !== "list") {
    const fields = new Map(Object.entries(toObjectOrEmpty(live)));
    for (const { key, value } of children)
      fields.set(key, mergeValue(fields.get(key), value, getChildType(type, key)));
    return Object.fromEntries(fields);
  }
  const items = indexListItemsByKey(toArrayOrEmpty(live), type, type.applyKeys ?? []);
  const edits = indexListItemsByKey(toArrayOrEmpty(applied), type, type.applyKeys ?? []);
  const order = { requested: edits.keys(), live: [...items.keys()] };
  for (const [key, item] of edits) items.set(key, mergeValue(items.get(key), item, type.item));
  return orderMergedListItems(items, order, "last");
}

/**
 * Removes the values at the `abandoned` paths, which no manager owns any longer. Maps, lists and
 * metadata are pruned entry by entry instead of being removed whole, because controllers add
 * entries to them without recording an owner.
 */
function prune(
  value: unknown,
  type: ValueType | undefined,
  path: FieldPath,
  abandoned: ReadonlySet<FieldPath>,
): unknown {
  const children = listChildFields(value, type);
  const isCollection = type?.kind !== "struct" || type.name === "ObjectMeta";
  if (abandoned.has(path) && (children === undefined || !isCollection)) return undefined;
  if (children === undefined) return value;
  const entries = children
    .map((child) => [
      child.key,
      prune(child.value, child.type, joinFieldPath(path, child.step), abandoned),
    ])
    .filter(([, child]) => child !== undefined);
  if (abandoned.has(path) && entries.length === 0) return undefined;
  return type?.kind === "list" ? entries.map(([, child]) => child) : Object.fromEntries(entries);
}

/**
 * Reports whether kubectl is switching an object from client-side to server-side apply. In that
 * case, it may take over the fields of the client-side manager without `force`.
 */
function isSuperseded(
  { entry }: FieldOwner,
  { name }: FieldManager,
  live: UnstructuredObject | undefined,
): boolean {
  const wasAppliedByClient =
    LAST_APPLIED in toObjectOrEmpty(getNestedField(live, "metadata.annotations"));
  return name === "kubectl" && entry.manager === "kubectl-client-side-apply" && wasAppliedByClient;
}

function rejectConflicts(
  owners: readonly FieldOwner[],
  isContested: (path: FieldPath) => boolean,
): void {
  const causes = owners.flatMap(({ entry, paths }) =>
    [...paths].filter(isContested).map((path) => ({
      reason: "FieldManagerConflict",
      message: `conflict with ${describeOwner(entry)}`,
      field: formatFieldPath(path),
    })),
  );
  if (causes.length === 0) return;
  const count = causes.length === 1 ? "1 conflict" : `${causes.length} conflicts`;
  const list = causes.map(({ message, field }) => `${message}: ${field}`).join("\n");
  throw new StatusError(409, "Conflict", `Apply failed with ${count}: ${list}`, { causes });
}

function describeOwner({
  manager,
  operation,
  apiVersion,
  subresource,
}: FieldOwner["entry"]): string {
  const through = subresource === undefined ? "" : ` with subresource "${subresource}"`;
  return `${JSON.stringify(manager)}${through}${operation === "Update" ? ` using ${apiVersion}` : ""}`;
}
