import { isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { getValueAtPath } from "../json.ts";

/**
 * Returns a copy of the object with a value set at a dotted path, creating missing parents.
 * `undefined` deletes the field.
 */
export function setValueAtPath(
  object: JsonObject,
  path: string,
  value: JsonValue | undefined,
): JsonObject {
  const [name = "", ...rest] = path.split(".");
  if (rest.length > 0) {
    const inner = object[name];
    return {
      ...object,
      [name]: setValueAtPath(isJsonObject(inner) ? inner : {}, rest.join("."), value),
    };
  }
  const { [name]: _before, ...others } = object;
  return value === undefined ? others : { ...others, [name]: value };
}

/** Describes how `--NAME-add` and `--NAME-rm` modify a list in a spec. */
export interface SpecListEditOptions {
  readonly path: string;
  /** Returns an item's key. An added item replaces the existing item with the same key. */
  readonly keyOf: (item: JsonValue) => string;
  /**
   * Returns a predicate for the items that a `--NAME-rm` value removes. By default, the value is
   * compared with the key.
   */
  readonly removes?: (text: string) => (item: JsonValue) => boolean;
  readonly sorted?: boolean;
}

/** Removes items from a list in a spec, then adds items. Omits the list if it becomes empty. */
export function editSpecList(
  spec: JsonObject,
  { path, keyOf, removes, sorted = false }: SpecListEditOptions,
  { add, remove }: { readonly add: readonly JsonValue[]; readonly remove: readonly string[] },
): JsonObject {
  if (add.length === 0 && remove.length === 0) return spec;
  const before = getValueAtPath(spec, path);
  const tests = remove.map(
    (text) => removes?.(text) ?? ((item: JsonValue) => keyOf(item) === text),
  );
  const remaining = (Array.isArray(before) ? (before as readonly JsonValue[]) : []).filter(
    (item) => !tests.some((test) => test(item)),
  );
  const byKey = new Map(remaining.map((item) => [keyOf(item), item]));
  for (const item of add) byKey.set(keyOf(item), item);
  const after = [...byKey];
  if (sorted) after.sort(([a], [b]) => (a < b ? -1 : 1));
  return setValueAtPath(spec, path, after.length === 0 ? undefined : after.map(([, item]) => item));
}

/** Removes entries from a map in a spec, such as its labels, then adds entries. */
export function editSpecMap(
  spec: JsonObject,
  path: string,
  {
    add,
    remove,
  }: { readonly add: Readonly<Record<string, string>>; readonly remove: readonly string[] },
): JsonObject {
  if (Object.keys(add).length === 0 && remove.length === 0) return spec;
  const before = getValueAtPath(spec, path);
  const remaining = Object.entries(isJsonObject(before) ? before : {}).filter(
    ([name]) => !remove.includes(name),
  );
  return setValueAtPath(spec, path, { ...Object.fromEntries(remaining), ...add });
}
