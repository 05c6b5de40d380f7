/** Reports whether a value is an object other than `null` or an array. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Returns the items of an array, or the values of an object. For an object with thousands of keys,
 * this is much faster than `Object.values`.
 */
export function listValues(value: object): readonly unknown[] {
  return isRecord(value) ? Object.keys(value).map((key) => value[key]) : (value as unknown[]);
}

/** Returns a dictionary's own entry, never an inherited property such as `constructor`. */
export function getOwnEntry<T>(
  map: Readonly<Record<string, T>> | undefined,
  key: string,
): T | undefined {
  return map !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;
}

/** Returns the value at a dotted path such as `spec.nodeName`, or `undefined`. */
export function getNestedField(value: unknown, path: string): unknown {
  return path
    .split(".")
    .reduce((at, key) => (isRecord(at) && Object.hasOwn(at, key) ? at[key] : undefined), value);
}

/** Returns a copy of an object without the fields whose value is `undefined`. */
export function omitUndefined<T>(
  fields: Readonly<Record<string, T | undefined>>,
): Readonly<Record<string, T>> {
  return Object.fromEntries(
    Object.entries(fields).filter((entry): entry is [string, T] => entry[1] !== undefined),
  );
}

/** Returns an object with the same keys, and converted values. */
export function mapValues<T, U>(
  object: Readonly<Record<string, T>>,
  convert: (value: T, key: string) => U,
): Record<string, U> {
  return Object.fromEntries(
    Object.entries(object).map(([key, value]) => [key, convert(value, key)]),
  );
}

/** Returns a copy of an object with its keys in ascending order. */
export function sortKeys<T>(object: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)));
}

type Present<T> = { [K in keyof T]?: Exclude<T[K], undefined> };

/** Omits the fields that are undefined, false, or an empty string, list or object. */
export function omitEmpty<const T extends object>(fields: T): Present<T> {
  const isEmpty = (value: unknown): boolean =>
    typeof value === "object" && value !== null
      ? Object.keys(value).length === 0
      : value === undefined || value === false || value === "";
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => !isEmpty(value)),
  ) as Present<T>;
}

/**
 * `T` if `Handled` names all of its fields, including the optional ones, and otherwise `never`. Code
 * that must handle every field uses it, so that it stops compiling when `T` gains one.
 */
export type Exhaustive<T, Handled extends keyof T> = keyof T extends Handled ? T : never;
