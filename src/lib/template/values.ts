/** A function of a template. What it throws becomes the template's error. */
export type TemplateFunction = (...args: readonly TemplateValue[]) => TemplateValue;

/** What a template works on: a `Map` is a Go map (a missing key has its own error), an object a struct, `undefined` is nil. */
export type TemplateValue = undefined | boolean | number | bigint | string | readonly TemplateValue[] | ReadonlyMap<string, TemplateValue> | TemplateStruct;
export interface TemplateStruct {
  /** Go's name of the type, for messages. */
  readonly [Symbol.toStringTag]?: string;
  readonly [field: string]: TemplateValue;
}

export function isList(value: TemplateValue): value is readonly TemplateValue[] {
  return Array.isArray(value);
}

export function isMap(value: TemplateValue): value is ReadonlyMap<string, TemplateValue> {
  return value instanceof Map;
}

export function isStruct(value: TemplateValue): value is TemplateStruct {
  return typeof value === "object" && !isList(value) && !isMap(value);
}

/** Go's rule: empty, zero and nil do not count. */
export function isTrue(value: TemplateValue): boolean {
  if (isList(value)) return value.length > 0;
  if (isMap(value)) return value.size > 0;
  return typeof value === "object" || Boolean(value);
}

/** As Go prints it (`%v`). */
export function printed(value: TemplateValue): string {
  if (value === undefined) return "<no value>";
  if (isList(value)) return `[${value.map(printed).join(" ")}]`;
  if (isMap(value)) {
    const names = [...value.keys()].sort();
    return `map[${names.map((name) => `${name}:${printed(value.get(name))}`).join(" ")}]`;
  }
  if (isStruct(value)) return `{${Object.values(value).map(printed).join(" ")}}`;
  return String(value);
}
