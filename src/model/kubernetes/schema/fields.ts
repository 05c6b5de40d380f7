import { getNestedField, isRecord, listValues } from "../../../lib/util/objects.ts";

/** A JSON object whose keys may be user-chosen. */
export type UnstructuredObject = Readonly<Record<string, unknown>>;

/** Returns the value if it is an object, and an empty object otherwise. */
export function toObjectOrEmpty(value: unknown): UnstructuredObject {
  return isRecord(value) ? value : {};
}

/** Returns the value if it is an array, and an empty array otherwise. */
export function toArrayOrEmpty(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns a copy of an object with a value at a dotted path. Adds the missing parents. */
export function withNestedField(
  object: UnstructuredObject,
  path: string,
  value: unknown,
): UnstructuredObject {
  const [key = "", rest] = path.split(/\.(.*)/s);
  if (rest === undefined) return { ...object, [key]: value };
  const parent = toObjectOrEmpty(getNestedField(object, key));
  return { ...object, [key]: withNestedField(parent, rest, value) };
}

/** Returns a copy of an object without the given keys. */
export function omitFields(value: object, ...keys: readonly string[]): UnstructuredObject {
  return Object.fromEntries(Object.entries(value).filter(([key]) => !keys.includes(key)));
}

/** Reports whether objects and arrays are nested more than `depth` levels deep. */
export function exceedsDepth(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depth === 0 || listValues(value).some((child) => exceedsDepth(child, depth - 1));
}
