import { Ajv, type ErrorObject, type ValidateFunction } from "ajv";
import type { JsonSchema } from "../../../../../model/kubernetes/index.ts";
import {
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../../model/kubernetes/schema/index.ts";
import { MAX_MATCH_STEPS } from "../limits.ts";
import type { FieldErrorCollector } from "../validation/checker.ts";
import { STRING_FORMATS } from "./formats.ts";
import { CostLimitError, compilePattern } from "./patterns.ts";

/** The keywords that mean the same in OpenAPI and in the library's draft of JSON Schema. */
const PLAIN_KEYWORDS = [
  "enum",
  "maxItems",
  "maxLength",
  "maxProperties",
  "minItems",
  "minLength",
  "minProperties",
  "multipleOf",
  "pattern",
];
const COMPARISONS: Readonly<Record<string, string>> = {
  "<": "less than",
  "<=": "less than or equal to",
  ">": "greater than",
  ">=": "greater than or equal to",
};

/**
 * Checks the keywords that constrain a single value, such as `enum`, `pattern` and `oneOf`. Each
 * node of a schema is compiled when a value first reaches it, because compiling a large schema in
 * one piece would block the event loop.
 */
export class ConstraintChecker {
  readonly #ajv = new Ajv({
    meta: false,
    validateSchema: false,
    strict: false,
    messages: false,
    ownProperties: true,
    logger: false,
    multipleOfPrecision: 9,
    formats: STRING_FORMATS,
    code: { optimize: false, regExp: Object.assign(createMatcher, { code: "re2" }) },
  });
  readonly #compiled = new Map<JsonSchema, ValidateFunction | undefined>();

  check(value: unknown, schema: JsonSchema, check: FieldErrorCollector): void {
    if (!this.#compiled.has(schema)) {
      const constraints = toConstraints({ ...schema });
      const isEmpty = Object.keys(constraints).length === 0;
      this.#compiled.set(schema, isEmpty ? undefined : this.#ajv.compile(constraints));
    }
    const validate = this.#compiled.get(schema);
    try {
      // The errors of a keyword such as `oneOf` follow those of its alternatives.
      const error = validate?.(value) === false ? validate.errors?.at(-1) : undefined;
      if (error !== undefined) report(value, error, check);
    } catch (error) {
      if (!(error instanceof CostLimitError)) throw error;
      check.invalid(value, error.message);
    }
  }
}

/** Gives the library a matcher that takes linear time. `toString` is its key in a cache. */
function createMatcher(source: string): { test(text: string): boolean; toString(): string } {
  const compiled = compilePattern(source);
  return {
    toString: () => source,
    test(text) {
      if (typeof compiled === "string") return false;
      const maxLength = Math.floor(MAX_MATCH_STEPS / Math.max(1, compiled.steps));
      if (text.length <= maxLength) return compiled.pattern.test(text);
      throw new CostLimitError(`may not be more than ${maxLength} characters to match '${source}'`);
    },
  };
}

/** Translates the constraints of an OpenAPI schema, without those of its fields and items. */
function toConstraints(schema: UnstructuredObject): UnstructuredObject {
  const { format, minimum, maximum, not } = schema;
  const entries: [string, unknown][] = [
    ...PLAIN_KEYWORDS.map((name): [string, unknown] => [name, schema[name]]),
    ["format", Object.hasOwn(STRING_FORMATS, String(format)) ? format : undefined],
    [schema["exclusiveMinimum"] ? "exclusiveMinimum" : "minimum", minimum],
    [schema["exclusiveMaximum"] ? "exclusiveMaximum" : "maximum", maximum],
    ["not", not && toAlternative(not)],
    ...["allOf", "anyOf", "oneOf"].map((name): [string, unknown] => [
      name,
      toArrayOrEmpty(schema[name]).map(toAlternative),
    ]),
  ];
  const isSet = (value: unknown) => (Array.isArray(value) ? value.length > 0 : value !== undefined);
  return Object.fromEntries(entries.filter(([, value]) => isSet(value)));
}

/** Translates a schema below `allOf`, `anyOf`, `oneOf` or `not` as a whole. */
function toAlternative(input: unknown): UnstructuredObject {
  const schema = toObjectOrEmpty(input);
  const { type, required, items, properties } = schema;
  const fields = Object.entries(toObjectOrEmpty(properties));
  return {
    ...toConstraints(schema),
    ...(type !== undefined && { type }),
    ...(required !== undefined && { required }),
    ...(items !== undefined && { items: toAlternative(items) }),
    properties: Object.fromEntries(fields.map(([key, field]) => [key, toAlternative(field)])),
  };
}

/** Records an error with the text that Kubernetes uses. */
function report(value: unknown, error: ErrorObject, check: FieldErrorCollector): void {
  const { keyword, params, instancePath } = error;
  const { limit, comparison, pattern, format, multipleOf, missingProperty } = params;
  // Below `allOf`, the error may be about a part of the value.
  const path = check.path + instancePath.replaceAll("/", ".");
  if (instancePath === "" && keyword === "enum") return check.oneOf(value, params["allowedValues"]);
  if (instancePath === "" && keyword === "maxLength") return check.tooLong(limit);
  const bound = `should be ${COMPARISONS[comparison]} ${limit}`;
  const demands: Readonly<Record<string, string>> = {
    anyOf: "must validate at least one schema (anyOf)",
    exclusiveMaximum: bound,
    exclusiveMinimum: bound,
    format: `must be of type ${format}`,
    maximum: bound,
    maxItems: `should have at most ${limit} items`,
    maxProperties: `should have at most ${limit} properties`,
    minimum: bound,
    minItems: `should have at least ${limit} items`,
    minLength: `should be at least ${limit} chars long`,
    minProperties: `should have at least ${limit} properties`,
    multipleOf: `should be a multiple of ${multipleOf}`,
    not: "must not validate the schema (not)",
    oneOf: "must validate one and only one schema (oneOf)",
    pattern: `should match '${pattern}'`,
    required: `must have the field ${missingProperty}`,
  };
  check.invalid(value, `${path} in body ${demands[keyword] ?? `must satisfy ${keyword}`}`);
}
