import { asJsonObject, type JsonObject, type JsonValue } from "../../../../lib/util/json.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import type { ServiceSpec } from "../../../../model/workload/index.ts";

/** The dotted path of a field of `T`, such as `Mode.Replicated.Replicas`. */
export type FieldPath<T> = {
  [K in keyof T & string]-?: NonNullable<T[K]> extends
    | string
    | number
    | boolean
    | readonly unknown[]
    ? K
    : K | `${K}.${FieldPath<NonNullable<T[K]>>}`;
}[keyof T & string];

/** Returns the value at a dotted path, or `undefined` if it is missing or `null`. */
export function getValueAtPath<T extends object>(
  object: T,
  path: FieldPath<T>,
): JsonValue | undefined {
  return (getNestedField(object, path) as JsonValue | undefined) ?? undefined;
}

/**
 * Returns a copy of the object with a value set at a dotted path, creating missing parents.
 * `undefined` deletes the field. The server validates the value.
 */
export function setValueAtPath<T extends object>(object: T, path: FieldPath<T>, value: unknown): T {
  const set = (parent: JsonValue | undefined, [name = "", ...rest]: readonly string[]): object => {
    const fields = asJsonObject(parent);
    if (rest.length > 0) return { ...fields, [name]: set(fields[name], rest) };
    const { [name]: _before, ...others } = fields;
    return value === undefined ? others : { ...others, [name]: value };
  };
  return set(object as JsonObject, path.split(".")) as T;
}

/** Describes how `--NAME-add` and `--NAME-rm` modify a list in a spec. */
export interface SpecListEditOptions<Item> {
  readonly path: FieldPath<ServiceSpec>;
  /** Returns an item's key. An added item replaces the existing item with the same key. */
  readonly keyOf: (item: Item) => string;
  /**
   * Returns a predicate for the items that a `--NAME-rm` value removes. By default, the value is
   * compared with the key.
   */
  readonly removes?: (text: string) => (item: Item) => boolean;
  readonly sorted?: boolean;
}

/** Removes items from a list in a spec, then adds items. Omits the list if it becomes empty. */
export function editSpecList<Item>(
  spec: ServiceSpec,
  { path, keyOf, removes, sorted = false }: SpecListEditOptions<Item>,
  { add, remove }: { readonly add: readonly Item[]; readonly remove: readonly string[] },
): ServiceSpec {
  if (add.length === 0 && remove.length === 0) return spec;
  const before = getValueAtPath(spec, path);
  const tests = remove.map((text) => removes?.(text) ?? ((item: Item) => keyOf(item) === text));
  const remaining = (Array.isArray(before) ? (before as readonly Item[]) : []).filter(
    (item) => !tests.some((test) => test(item)),
  );
  const byKey = new Map(remaining.map((item) => [keyOf(item), item]));
  for (const item of add) byKey.set(keyOf(item), item);
  const after = [...byKey];
  if (sorted) after.sort(([a], [b]) => (a < b ? -1 : 1));
  return setValueAtPath(spec, path, after.length === 0 ? undefined : after.map(([, item]) => item));
}

/** Removes entries from a map in a spec, such as its labels, then adds entries. */
export function editSpecMap<T extends object>(
  spec: T,
  path: FieldPath<T>,
  {
    add,
    remove,
  }: { readonly add: Readonly<Record<string, string>>; readonly remove: readonly string[] },
): T {
  if (Object.keys(add).length === 0 && remove.length === 0) return spec;
  const before = getValueAtPath(spec, path);
  const remaining = Object.entries(asJsonObject(before)).filter(([name]) => !remove.includes(name));
  return setValueAtPath(spec, path, { ...Object.fromEntries(remaining), ...add });
}
