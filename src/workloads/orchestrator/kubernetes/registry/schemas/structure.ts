import { getNestedField, getOwnEntry, isRecord } from "../../../../../lib/util/objects.ts";
import type { JsonSchema } from "../../../../../model/kubernetes/index.ts";
import {
  pruneDefault,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../../model/kubernetes/schema/index.ts";
import type { Steps } from "../../steps.ts";
import { MAX_SCHEMA_ERRORS } from "../limits.ts";
import type { FieldErrorCollector } from "../validation/checker.ts";
import { compileCel } from "./cel.ts";
import { compilePattern } from "./patterns.ts";
import { describeUnsupportedRule, ValueValidator } from "./values.ts";

type KeywordTest = (value: unknown) => boolean;

const isText: KeywordTest = (value) => typeof value === "string";
const isBoolean: KeywordTest = (value) => typeof value === "boolean";
const isNumber: KeywordTest = (value) => typeof value === "number";
const listOf =
  (test: KeywordTest): KeywordTest =>
  (value) =>
    Array.isArray(value) && value.every(test);
const isRule: KeywordTest = (rule) =>
  isText(getNestedField(rule, "rule")) &&
  ["message", "messageExpression", "fieldPath"].every((key) =>
    isText(getNestedField(rule, key) ?? ""),
  );

const KEYWORDS_BY_TEST: readonly (readonly [KeywordTest, string])[] = [
  [() => true, "default example externalDocs"],
  [isText, "description format pattern title type x-kubernetes-list-type x-kubernetes-map-type"],
  [isNumber, "maximum minimum multipleOf maxItems minItems maxLength minLength"],
  [isNumber, "maxProperties minProperties"],
  [isBoolean, "exclusiveMaximum exclusiveMinimum nullable uniqueItems x-kubernetes-int-or-string"],
  [isBoolean, "x-kubernetes-embedded-resource x-kubernetes-preserve-unknown-fields"],
  [Array.isArray, "enum"],
  [listOf(isText), "required x-kubernetes-list-map-keys"],
  [listOf(isRule), "x-kubernetes-validations"],
  [listOf(isRecord), "allOf anyOf oneOf"],
  [isRecord, "items not properties"],
  [(value) => isBoolean(value) || isRecord(value), "additionalProperties"],
];
const KEYWORDS: ReadonlyMap<string, KeywordTest> = new Map(
  KEYWORDS_BY_TEST.flatMap(([test, names]) => names.split(" ").map((name) => [name, test])),
);
const FORBIDDEN_KEYWORDS =
  "$ref $schema additionalItems definitions dependencies id patternProperties".split(" ");
const RULES = "x-kubernetes-validations";
const TYPES = ["array", "boolean", "integer", "number", "object", "string"];

/** Checks that the schema of a definition is structural, so that other code can rely on it. */
export class StructureValidator {
  /** Names the unknown keywords, and the rules that will not be enforced. */
  readonly warnings: string[] = [];
  #defaults: { readonly schema: JsonSchema; readonly check: FieldErrorCollector }[] = [];
  /** The rules that read `oldSelf`, in the order of their visit. */
  readonly #transitionRules: FieldErrorCollector[] = [];

  /** Returns the schema without its unknown and null keywords. */
  *validate(input: unknown, check: FieldErrorCollector): Steps<JsonSchema> {
    this.#defaults = [];
    const root = yield* this.#visit(input, check, "");
    if (root.type !== undefined && root.type !== "object")
      check.at("type").invalid(root.type, "must be object at the root");
    if (check.errors.length > 0) return root;
    const values = new ValueValidator(root);
    for (const { schema, check: field } of this.#defaults) {
      const value = pruneDefault(schema);
      yield* values.validate({ value, before: undefined, schema, check: field });
    }
    return root;
  }

  /**
   * `path` is that of the value that the schema describes. It is `undefined` below `allOf` and
   * similar keywords, where a schema only adds constraints.
   */
  *#visit(input: unknown, check: FieldErrorCollector, path: string | undefined): Steps<JsonSchema> {
    yield;
    if (check.errors.length >= MAX_SCHEMA_ERRORS) return {};
    const earlierRules = this.#transitionRules.length;
    const keywords: Record<string, unknown> = {};
    for (const [key, value] of Object.entries(toObjectOrEmpty(input))) {
      if (value === null || (value === "" && key !== "default")) continue;
      const isValid = KEYWORDS.get(key)?.(value);
      if (isValid) keywords[key] = yield* this.#visitKeyword(key, value, check.at(key), path);
      else if (isValid === false) check.at(key).invalid(value, "has the wrong type");
      else if (FORBIDDEN_KEYWORDS.includes(key)) check.at(key).forbidden(`${key} is not supported`);
      else this.warnings.push(`unknown field "${check.at(key).path}"`);
    }
    checkKeywords(keywords, check);
    const schema: JsonSchema = keywords;
    const [rules = [], rulesCheck] = [schema[RULES], check.at(RULES)];
    if (path === undefined && rules.length > 0)
      rulesCheck.forbidden("must be empty to be structural");
    if (path === undefined) return schema;
    if (schema.type === "array" && schema["x-kubernetes-list-type"] !== "map")
      for (const nested of this.#transitionRules.splice(earlierRules))
        nested.forbidden("oldSelf cannot be used in the items of a list that is not a map list");
    checkStructure(schema, check);
    if (schema.default !== undefined) this.#defaults.push({ schema, check: check.at("default") });
    for (const { rule } of rules) {
      yield;
      const program = compileCel(rule);
      if (typeof program === "string")
        this.warnings.push(`${path || "the object"}: ${describeUnsupportedRule(rule, program)}`);
      else if (program.variables.has("oldSelf")) this.#transitionRules.push(rulesCheck);
    }
    return schema;
  }

  *#visitKeyword(
    keyword: string,
    value: unknown,
    check: FieldErrorCollector,
    path: string | undefined,
  ): Steps<unknown> {
    switch (keyword) {
      case "additionalProperties":
      case "items":
        return isBoolean(value) ? value : yield* this.#visit(value, check, path?.concat("[*]"));
      case "not":
        return yield* this.#visit(value, check, undefined);
      case "allOf":
      case "anyOf":
      case "oneOf":
      case "properties": {
        const children: [string, JsonSchema][] = [];
        for (const [key, child] of Object.entries(value as object)) {
          const childPath = keyword === "properties" ? path?.concat(".", key) : undefined;
          children.push([key, yield* this.#visit(child, check.item(key), childPath)]);
        }
        return Array.isArray(value)
          ? children.map(([, child]) => child)
          : Object.fromEntries(children);
      }
      default:
        return value;
    }
  }
}

function checkKeywords(keywords: UnstructuredObject, check: FieldErrorCollector): void {
  const { type, pattern, uniqueItems } = keywords;
  check.at("type").oneOf(type, TYPES);
  const compiled = typeof pattern === "string" ? compilePattern(pattern) : undefined;
  if (typeof compiled === "string")
    check
      .at("pattern")
      .invalid(pattern, `must be a valid regular expression, but isn't: ${compiled}`);
  if (uniqueItems === true)
    check.at("uniqueItems").forbidden("use x-kubernetes-list-type: set instead");
}

function checkStructure(schema: JsonSchema, check: FieldErrorCollector): void {
  const { type, items, properties = {}, additionalProperties } = schema;
  const isUntyped =
    schema["x-kubernetes-int-or-string"] || schema["x-kubernetes-preserve-unknown-fields"];
  if (type === undefined && !isUntyped) check.at("type").required("must not be empty");
  if (type === "array" && items === undefined) check.at("items").required("must be specified");
  if (Object.keys(properties).length > 0 && (additionalProperties ?? true) !== true)
    check
      .at("additionalProperties")
      .forbidden("additionalProperties and properties are mutual exclusive");
  check.at("x-kubernetes-map-type").oneOf(schema["x-kubernetes-map-type"], ["atomic", "granular"]);
  const { "x-kubernetes-list-type": listType, "x-kubernetes-list-map-keys": keys } = schema;
  check.at("x-kubernetes-list-type").oneOf(listType, ["atomic", "map", "set"]);
  const keysCheck = check.at("x-kubernetes-list-map-keys");
  if (listType === "map" && !keys?.length)
    keysCheck.required("must not be empty if x-kubernetes-list-type is map");
  if (listType !== "map" && keys !== undefined)
    keysCheck.forbidden("must be empty if x-kubernetes-list-type is not map");
  if (keys?.some((key) => getOwnEntry(items?.properties, key) === undefined))
    keysCheck.invalid(keys, "entries must all be names of item properties");
}
