import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import type { FieldError } from "../../../../../model/kubernetes/schema/index.ts";

/** Returns why a string is invalid, or `undefined` if it is valid. */
export type StringValidator = (text: string) => string | undefined;

const MAX_SHOWN_VALUE_LENGTH = 300;

/** Collects validation errors for one field path. The messages match those of Kubernetes. */
export class FieldErrorCollector {
  readonly errors: FieldError[];
  readonly path: string;

  constructor(path = "", errors: FieldError[] = []) {
    this.path = path;
    this.errors = errors;
  }

  at(name: string): FieldErrorCollector {
    return new FieldErrorCollector(this.path === "" ? name : `${this.path}.${name}`, this.errors);
  }

  item(key: number | string): FieldErrorCollector {
    return new FieldErrorCollector(`${this.path}[${key}]`, this.errors);
  }

  /** Validates each item of the list in the field `name`. */
  each<T>(
    name: string,
    items: readonly T[] | undefined,
    validate: (item: T, check: FieldErrorCollector) => void,
  ): void {
    for (const [at, item] of (items ?? []).entries()) validate(item, this.at(name).item(at));
  }

  required(detail?: string): void {
    this.#add("FieldValueRequired", "Required value", detail);
  }

  invalid(value: unknown, detail: string): void {
    this.#add("FieldValueInvalid", `Invalid value: ${show(value)}`, detail);
  }

  forbidden(detail: string): void {
    this.#add("FieldValueForbidden", "Forbidden", detail);
  }

  notFound(value: unknown): void {
    this.#add("FieldValueNotFound", `Not found: ${show(value)}`);
  }

  duplicate(value: unknown): void {
    this.#add("FieldValueDuplicate", `Duplicate value: ${show(value)}`);
  }

  tooLong(maxBytes: number): void {
    this.#add("FieldValueTooLong", "Too long", `may not be more than ${maxBytes} bytes`);
  }

  oneOf(value: unknown, supported: readonly unknown[]): void {
    if (value === undefined || supported.includes(value)) return;
    const detail = `supported values: ${supported.map(show).join(", ")}`;
    this.#add("FieldValueNotSupported", `Unsupported value: ${show(value)}`, detail);
  }

  /** Records a duplicate error if the value is already in `seen`, and adds the value to `seen`. */
  unique(value: unknown, seen: Set<unknown>): void {
    if (value !== undefined && seen.has(value)) this.duplicate(value);
    seen.add(value);
  }

  /** Checks an optional string. */
  matches(value: string | undefined, rule: StringValidator): void {
    const problem = value === undefined ? undefined : rule(value);
    if (problem !== undefined) this.invalid(value, problem);
  }

  requiredText(value: string | undefined, rule?: StringValidator): void {
    if (value === undefined || value === "") this.required();
    else if (rule !== undefined) this.matches(value, rule);
  }

  atLeast(value: number | undefined, min: number): void {
    if (value !== undefined && value < min)
      this.invalid(value, `must be greater than or equal to ${min}`);
  }

  between(value: number | undefined, min: number, max: number): void {
    if (value !== undefined && (value < min || value > max))
      this.invalid(value, `must be between ${min} and ${max}, inclusive`);
  }

  immutable(value: unknown, before: unknown): void {
    if (!deepEqual(value, before)) this.invalid(value, "field is immutable");
  }

  /** Checks that exactly one of the alternative fields is set. */
  exactlyOne(value: object, names: readonly string[], what: string): void {
    const [first, second] = names.filter((name) => Object.hasOwn(value, name));
    if (first === undefined) this.required(`must specify a ${what}`);
    if (second !== undefined) this.at(second).forbidden(`may not specify more than 1 ${what}`);
  }

  #add(reason: string, summary: string, detail?: string): void {
    const message = detail === undefined ? summary : `${summary}: ${detail}`;
    this.errors.push({ field: this.path, reason, message });
  }
}

/** Omits the errors that the stored object has too, so that a newer check blocks no other edit. */
export function omitStoredErrors(
  errors: readonly FieldError[],
  stored: readonly FieldError[],
): readonly FieldError[] {
  const known = new Set(stored.map(({ field, message }) => `${field} ${message}`));
  return errors.filter(({ field, message }) => !known.has(`${field} ${message}`));
}

function show(value: unknown): string {
  const text = JSON.stringify(value ?? null);
  return text.length > MAX_SHOWN_VALUE_LENGTH
    ? `${text.slice(0, MAX_SHOWN_VALUE_LENGTH)}...`
    : text;
}
