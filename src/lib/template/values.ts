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
export function getSortedEntries(map: TemplateMap): readonly [string | number, TemplateValue][] {
  if (!(map instanceof IntegerKeyMap))
    return [...map].sort(([one], [other]) => (one < other ? -1 : 1));
  const entries = [...map].map(([key, value]): [number, TemplateValue] => [Number(key), value]);
  return entries.sort(([one], [other]) => one - other);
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
