/** A function that templates can call. An exception becomes the template's error. */
export type TemplateFunction = (...args: readonly TemplateValue[]) => TemplateValue;

/**
 * A template value. Go maps are represented as `Map`, structs as objects, and nil as `undefined`.
 * `null` is a nil that is an error to print, instead of giving `<no value>` or `<nil>`.
 */
export type TemplateValue =
  | undefined
  | null
  | boolean
  | number
  | bigint
  | string
  | TemplateFloat
  | readonly TemplateValue[]
  | TemplateMap
  | TemplateStruct;
export type TemplateMap = ReadonlyMap<string, TemplateValue>;
export interface TemplateStruct {
  /** The Go type name, for error messages. */
  readonly [Symbol.toStringTag]?: string;
  /** The methods, which unlike fields are not printed. */
  readonly [METHODS]?: ReadonlyMap<string, TemplateFunction>;
  readonly [field: string]: TemplateValue;
}

/** consul-template's order of keys with different types. In Go, that depends on the build. */
const KEY_TYPES = ["nil", "string", "int", "float64", "bool"];

export const METHODS: unique symbol = Symbol("methods");

/** A `float64`. Go prints and divides it unlike an integer, even if its value is whole. */
export class TemplateFloat {
  readonly value: number;
  /** Replaces the default format. It is a number in JSON's syntax. */
  readonly spelling: string | undefined;

  constructor(value: number, spelling?: string) {
    this.value = value;
    this.spelling = spelling;
  }
}

/** A map in which a missing key yields Go's zero value. In a plain `Map`, it is an error. */
export class ZeroValueMap extends Map<string, TemplateValue> {
  readonly zero: TemplateValue;
  /** Runs before a function of a template modifies the map. */
  onWrite: (() => void) | undefined;

  constructor(zero?: TemplateValue, entries?: Iterable<readonly [string, TemplateValue]>) {
    super(entries);
    this.zero = zero;
  }
}

/** A map whose keys are integers, which it stores in decimal. */
export class IntegerKeyMap extends ZeroValueMap {}

/** A map whose keys can have any type, as in YAML. It stores each key as text. */
export class MixedKeyMap extends ZeroValueMap {
  /** The keys that are not strings, by their text. */
  readonly typedKeys = new Map<string, TemplateValue>();
}

/** Returns the key that a map stores as `text`. */
export function getTypedKey(map: TemplateMap, text: string): TemplateValue {
  if (map instanceof IntegerKeyMap) return Number(text);
  return map instanceof MixedKeyMap && map.typedKeys.has(text) ? map.typedKeys.get(text) : text;
}

export function isNil(value: TemplateValue): value is undefined | null {
  return value === undefined || value === null;
}

export function isTemplateList(value: TemplateValue): value is readonly TemplateValue[] {
  return Array.isArray(value);
}

export function isTemplateMap(value: TemplateValue): value is TemplateMap {
  return value instanceof Map;
}

export function isTemplateStruct(value: TemplateValue): value is TemplateStruct {
  if (typeof value !== "object" || value === null || value instanceof TemplateFloat) return false;
  return !isTemplateList(value) && !isTemplateMap(value);
}

export function isTemplateInteger(value: TemplateValue): value is number | bigint {
  return typeof value === "bigint" || Number.isInteger(value);
}

/** Returns the value of an integer or a float, and `undefined` for other types. */
export function getNumericValue(value: TemplateValue): number | bigint | undefined {
  if (value instanceof TemplateFloat) return value.value;
  return typeof value === "number" || typeof value === "bigint" ? value : undefined;
}

/** Applies Go's truthiness rule: empty, zero and nil values are false. */
export function isTruthy(value: TemplateValue): boolean {
  if (isTemplateList(value)) return value.length > 0;
  if (isTemplateMap(value)) return value.size > 0;
  if (value instanceof TemplateFloat) return value.value !== 0;
  return Boolean(value);
}

/** Returns a map's entries in the order in which Go prints and iterates over them. */
export function getSortedEntries(map: TemplateMap): readonly [TemplateValue, TemplateValue][] {
  return Array.from(map, ([text, value]): [TemplateValue, TemplateValue] => [
    getTypedKey(map, text),
    value,
  ]).sort(([one], [other]) => compareKeys(one, other));
}

function compareKeys(one: TemplateValue, other: TemplateValue): number {
  if (typeof one === "string" && typeof other === "string") return one < other ? -1 : 1;
  const rank = (key: TemplateValue): number => KEY_TYPES.indexOf(getGoTypeName(key));
  const toNumber = (key: TemplateValue) => getNumericValue(key) ?? Number(key);
  return rank(one) - rank(other) || (toNumber(one) < toNumber(other) ? -1 : 1);
}

export function getGoTypeName(value: TemplateValue): string {
  if (isNil(value)) return "nil";
  if (typeof value === "string") return "string";
  if (typeof value === "boolean") return "bool";
  if (isTemplateInteger(value)) return "int";
  if (isTemplateList(value)) return "[]interface {}";
  if (isTemplateMap(value)) return "map[string]interface {}";
  return isTemplateStruct(value) ? (value[Symbol.toStringTag] ?? "struct") : "float64";
}
