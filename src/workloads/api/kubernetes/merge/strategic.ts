import { getOwnEntry, isRecord } from "../../../../lib/util/objects.ts";
import {
  createBadRequestError,
  getChildType,
  type ListType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
  type ValueType,
} from "../../../../model/kubernetes/schema/index.ts";
import { getListItemMergeKey, indexListItemsByKey, orderMergedListItems } from "./lists.ts";

const SET_ORDER = "$setElementOrder/";
const DELETE_FROM_LIST = "$deleteFromPrimitiveList/";

/**
 * Applies a strategic merge patch without modifying its arguments. Unknown fields are merged like
 * a JSON merge patch, so that the decoder can report them.
 */
export function applyStrategicPatch(original: unknown, patch: unknown, type: ValueType): unknown {
  if (!isRecord(patch)) throw createBadRequestError("a strategic merge patch must be an object");
  return mergeObject(original, patch, type) ?? {};
}

/** Returns `undefined` if the patch deletes the object. */
function mergeObject(
  original: unknown,
  patch: UnstructuredObject,
  type: ValueType | undefined,
): UnstructuredObject | undefined {
  const directive = readDirective(patch);
  if (directive === "delete") return undefined;
  const result = new Map(Object.entries(directive === "replace" ? {} : toObjectOrEmpty(original)));
  const retained =
    patch["$retainKeys"] === undefined ? undefined : new Set(toArrayOrEmpty(patch["$retainKeys"]));
  for (const key of result.keys()) if (retained?.has(key) === false) result.delete(key);
  for (const key of new Set(Object.keys(patch).flatMap(getPatchedField))) {
    const merged = mergeField(result.get(key), patch, key, getChildType(type, key));
    if (merged === undefined) result.delete(key);
    else result.set(key, merged);
  }
  return Object.fromEntries(result);
}

/**
 * Returns the name of the field that a patch key modifies, as a list of one item. Returns an empty
 * list for the `$patch` and `$retainKeys` directives.
 */
function getPatchedField(key: string): readonly string[] {
  if (key === "$patch" || key === "$retainKeys") return [];
  const prefix = [SET_ORDER, DELETE_FROM_LIST].find((each) => key.startsWith(each)) ?? "";
  return [key.slice(prefix.length)];
}

function mergeField(
  original: unknown,
  patch: UnstructuredObject,
  key: string,
  type: ValueType | undefined,
): unknown {
  const value = getOwnEntry(patch, key);
  if (value === null) return undefined;
  if (isRecord(value)) return mergeObject(original, value, type);
  if (type?.kind !== "list" || !Array.isArray(value ?? [])) return value ?? original;
  const isReplaced = toArrayOrEmpty(value).some((item) => readDirective(item) === "replace");
  if (type.patchKeys === undefined || isReplaced) {
    const items = toArrayOrEmpty(value ?? original).filter(
      (item) => readDirective(item) === undefined,
    );
    return items.map((item) => (isRecord(item) ? mergeObject({}, item, type.item) : item));
  }
  return mergeList(toArrayOrEmpty(original), type, {
    items: toArrayOrEmpty(value),
    order: patch[SET_ORDER + key],
    removed: toArrayOrEmpty(patch[DELETE_FROM_LIST + key]),
  });
}

interface ListPatch {
  readonly items: readonly unknown[];
  readonly order: unknown;
  readonly removed: readonly unknown[];
}

function mergeList(
  original: readonly unknown[],
  type: ListType,
  patch: ListPatch,
): readonly unknown[] {
  const { patchKeys: keys = [] } = type;
  const missing = keys.find((key) =>
    patch.items.some((item) => toObjectOrEmpty(item)[key] === undefined),
  );
  if (missing !== undefined)
    throw createBadRequestError(`a list item does not contain the merge key ${missing}`);
  const deletions = patch.items.filter((item) => readDirective(item) === "delete");
  const removed = new Set(
    [...patch.removed, ...deletions].map((item) => getListItemMergeKey(item, type, keys)),
  );
  const remaining = original.filter((item) => !removed.has(getListItemMergeKey(item, type, keys)));
  const merged = indexListItemsByKey(remaining, type, keys);
  const live = [...merged.keys()];
  const keptItems = patch.items.filter((item) => readDirective(item) !== "delete");
  const edits = indexListItemsByKey(keptItems, type, keys);
  for (const [key, item] of edits)
    merged.set(key, isRecord(item) ? mergeObject(merged.get(key), item, type.item) : item);
  const requested =
    patch.order === undefined
      ? edits
      : indexListItemsByKey(toArrayOrEmpty(patch.order), type, keys);
  return orderMergedListItems(merged, { requested: requested.keys(), live }, "first");
}

function readDirective(value: unknown): "delete" | "replace" | undefined {
  const directive = toObjectOrEmpty(value)["$patch"];
  if (directive === "delete" || directive === "replace") return directive;
  if (directive === undefined || directive === "merge") return undefined;
  throw createBadRequestError(`unknown patch type: ${JSON.stringify(directive)}`);
}
