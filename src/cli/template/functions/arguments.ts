// Checks the arguments of template functions. An error names types only, because it is logged and a
// value may be a secret.
import {
  getGoTypeName,
  isNil,
  isTemplateInteger,
  isTemplateList,
  isTemplateMap,
  type TemplateFunction,
  type TemplateMap,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";

export type FunctionTable = Readonly<Record<string, TemplateFunction>>;
type Parameter<T> = (value: TemplateValue) => T;

/** Creates a function that takes exactly these parameters. */
export function define<const Args extends readonly unknown[]>(
  parameters: { readonly [At in keyof Args]: Parameter<Args[At]> },
  run: (...args: Args) => TemplateValue,
): TemplateFunction {
  return (...args) => {
    if (args.length !== parameters.length)
      throw new Error(`wrong number of args: want ${parameters.length} got ${args.length}`);
    // The cast is safe because each parameter has checked the argument at its position.
    return run(...(parameters.map((check, at) => check(args[at])) as unknown as Args));
  };
}

export function createTypeError(expected: string, value: TemplateValue): Error {
  return new Error(`wrong type for value; expected ${expected}; got ${getGoTypeName(value)}`);
}

/** Creates the error for a name that lacks the syntax of its function. */
export function createQueryError(expected: string, query: string): Error {
  if (!query.includes("?")) return new Error(`expected ${expected}`);
  return new Error("Parameters after ? are not supported: they need peering or Consul Enterprise");
}

export function toAny(value: TemplateValue): TemplateValue {
  return value;
}

export function toText(value: TemplateValue): string {
  if (typeof value === "string") return value;
  throw createTypeError("string", value);
}

export function toInteger(value: TemplateValue): number {
  if (isTemplateInteger(value)) return Number(value);
  throw createTypeError("int", value);
}

export function toList(value: TemplateValue): readonly TemplateValue[] {
  if (isNil(value) || isTemplateList(value)) return value ?? [];
  throw createTypeError("a list", value);
}

export function toMap(value: TemplateValue): TemplateMap {
  if (isTemplateMap(value)) return value;
  throw createTypeError("a map", value);
}

export function toWritableMap(value: TemplateValue): Map<string, TemplateValue> {
  if (value instanceof ZeroValueMap) value.onWrite?.();
  if (value instanceof Map) return value;
  throw createTypeError("a map", value);
}
