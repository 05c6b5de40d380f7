/** A function that templates can call. An exception becomes the template's error. */
export type TemplateFunction = (...args: readonly TemplateValue[]) => TemplateValue;

/**
 * A template value. Go maps are represented as `Map`, structs as objects, and nil as `undefined`.
 */
export type TemplateValue =
  | undefined
  | boolean
  | number
  | bigint
  | string
  | readonly TemplateValue[]
  | ReadonlyMap<string, TemplateValue>
  | TemplateStruct;
export interface TemplateStruct {
  /** The Go type name, for error messages. */
  readonly [Symbol.toStringTag]?: string;
  readonly [field: string]: TemplateValue;
}

export function isTemplateList(value: TemplateValue): value is readonly TemplateValue[] {
  return Array.isArray(value);
}

export function isTemplateMap(value: TemplateValue): value is ReadonlyMap<string, TemplateValue> {
  return value instanceof Map;
}

export function isTemplateStruct(value: TemplateValue): value is TemplateStruct {
  return typeof value === "object" && !isTemplateList(value) && !isTemplateMap(value);
}

/** Applies Go's truthiness rule: empty, zero and nil values are false. */
export function isTruthy(value: TemplateValue): boolean {
  if (isTemplateList(value)) return value.length > 0;
  if (isTemplateMap(value)) return value.size > 0;
  return typeof value === "object" || Boolean(value);
}

/** Formats a value like Go's `%v`. */
export function formatTemplateValue(value: TemplateValue): string {
  if (value === undefined) return "<no value>";
  if (isTemplateList(value)) return `[${value.map(formatTemplateValue).join(" ")}]`;
  if (isTemplateMap(value)) {
    const names = [...value.keys()].sort();
    return `map[${names.map((name) => `${name}:${formatTemplateValue(value.get(name))}`).join(" ")}]`;
  }
  if (isTemplateStruct(value))
    return `{${Object.values(value).map(formatTemplateValue).join(" ")}}`;
  return String(value);
}
