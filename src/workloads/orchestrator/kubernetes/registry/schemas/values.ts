import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { asString } from "../../../../../lib/util/json.ts";
import { getOwnEntry, isRecord } from "../../../../../lib/util/objects.ts";
import type {
  JsonSchema,
  ObjectMeta,
  ValidationRule,
} from "../../../../../model/kubernetes/index.ts";
import {
  getFieldSchema,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../../model/kubernetes/schema/index.ts";
import { toCanonicalJson } from "../../objects.ts";
import type { Steps } from "../../steps.ts";
import { MAX_OBJECT_RULE_COST, MAX_SCHEMA_ERRORS } from "../limits.ts";
import { FieldErrorCollector } from "../validation/checker.ts";
import { validateTemplateMeta } from "../validation/common.ts";
import { validatePathSegment } from "../validation/names.ts";
import {
  type CelResult,
  compileCel,
  evaluateCel,
  toCelOptional,
  toCelValue,
  toMessage,
} from "./cel.ts";
import { ConstraintChecker } from "./constraints.ts";

/** A value with its schema. `before` is the corresponding value of the stored object, if any. */
interface SchemaNode {
  readonly value: unknown;
  readonly before: unknown;
  readonly schema: JsonSchema;
  readonly check: FieldErrorCollector;
}

const checkers = new WeakMap<JsonSchema, ConstraintChecker>();

export function describeUnsupportedRule(rule: string, reason: string): string {
  return `Kvorum cannot evaluate this rule (${reason}), so it refuses every new value. Change or remove the rule in the definition: ${rule}`;
}

/**
 * Validates a pruned value against a structural schema and its CEL rules. As in Kubernetes, a part
 * that an update leaves unchanged passes, so that a stricter schema does not block other edits.
 */
export class ValueValidator {
  readonly #constraints: ConstraintChecker;
  readonly #converted = new Map<object, unknown>();
  #ruleNodes: (SchemaNode & { readonly isUnchanged: boolean })[] = [];
  #ruleCost = 0;

  /** `root` is the schema that contains all those passed to `validate`. */
  constructor(root: JsonSchema) {
    this.#constraints = checkers.get(root) ?? new ConstraintChecker();
    checkers.set(root, this.#constraints);
  }

  *validate(node: SchemaNode): Steps {
    const { errors } = node.check;
    const earlierErrors = errors.length;
    this.#ruleNodes = [];
    yield* this.#visit(node, false);
    // Rules assume that the values have the right types and that required fields exist.
    if (errors.length > earlierErrors) return;
    for (const { isUnchanged, ...ruleNode } of this.#ruleNodes) {
      for (const rule of ruleNode.schema["x-kubernetes-validations"] ?? []) {
        yield;
        if (errors.length >= MAX_SCHEMA_ERRORS) return;
        if (this.#ruleCost > MAX_OBJECT_RULE_COST)
          return ruleNode.check.forbidden("the rules for this object exceed their cost limit");
        this.#checkRule(rule, ruleNode, isUnchanged);
      }
    }
  }

  *#visit(node: SchemaNode, isParentUnchanged: boolean): Steps {
    const { value, before, schema, check } = node;
    if (check.errors.length >= MAX_SCHEMA_ERRORS) return;
    yield;
    const isUnchanged = isParentUnchanged || deepEqual(value, before);
    if (value === null && schema.nullable)
      return isUnchanged || !schema.enum ? undefined : check.oneOf(value, schema.enum);
    const expected = findTypeMismatch(value, schema);
    if (expected !== undefined) {
      const actual = getJsonType(value);
      const message = `${check.path} in body must be of type ${expected}: "${actual}"`;
      return isUnchanged ? undefined : check.invalid(actual, message);
    }
    if (!isUnchanged) this.#constraints.check(value, schema, check);
    if (schema["x-kubernetes-validations"]) this.#ruleNodes.push({ ...node, isUnchanged });
    if (Array.isArray(value)) yield* this.#visitItems(value, node, isUnchanged);
    else if (isRecord(value)) yield* this.#visitFields(value, node, isUnchanged);
  }

  *#visitFields(object: UnstructuredObject, node: SchemaNode, isUnchanged: boolean): Steps {
    const { schema, check } = node;
    if (schema["x-kubernetes-embedded-resource"] && !isUnchanged) validateEmbedded(object, check);
    for (const key of isUnchanged ? [] : (schema.required ?? []))
      if (getOwnEntry(object, key) === undefined) check.at(key).required();
    for (const [key, value] of Object.entries(object)) {
      const child = getFieldSchema(schema, key);
      const before = getOwnEntry(toObjectOrEmpty(node.before), key);
      if (child !== undefined)
        yield* this.#visit({ value, before, schema: child, check: check.at(key) }, isUnchanged);
    }
  }

  *#visitItems(items: readonly unknown[], node: SchemaNode, isUnchanged: boolean): Steps {
    const { items: schema, "x-kubernetes-list-map-keys": keys } = node.schema;
    if (schema === undefined) return;
    const isSet = node.schema["x-kubernetes-list-type"] === "set";
    const identify = (item: unknown): string =>
      toCanonicalJson(
        keys ? Object.fromEntries(keys.map((key) => [key, toObjectOrEmpty(item)[key]])) : item,
      );
    // Only the items of a keyed list have a counterpart in the stored object.
    const stored = new Map(
      keys && toArrayOrEmpty(node.before).map((item) => [identify(item), item]),
    );
    const identities = new Set<string>();
    for (const [at, value] of items.entries()) {
      const check = node.check.item(at);
      const identity = keys || isSet ? identify(value) : String(at);
      if (identities.has(identity) && !isUnchanged) check.duplicate(JSON.parse(identity));
      identities.add(identity);
      yield* this.#visit({ value, before: stored.get(identity), schema, check }, isUnchanged);
    }
  }

  #checkRule(rule: ValidationRule, node: SchemaNode, isUnchanged: boolean): void {
    const program = compileCel(rule.rule);
    const isTransition = typeof program !== "string" && program.variables.has("oldSelf");
    const lacksOldValue = (node.before ?? undefined) === undefined && !rule.optionalOldSelf;
    if (isTransition ? lacksOldValue : isUnchanged) return;
    const result = this.#evaluate(rule.rule, rule, node);
    const { check, schema } = node;
    if (result.kind === "unsupported")
      check.forbidden(describeUnsupportedRule(rule.rule, result.message));
    else if (result.kind !== "value")
      check.invalid(schema.type, `${result.message} evaluating rule: ${rule.message ?? rule.rule}`);
    else if (result.value !== true) this.#reportViolation(rule, node);
  }

  #reportViolation(rule: ValidationRule, node: SchemaNode): void {
    const computed = rule.messageExpression && this.#evaluate(rule.messageExpression, rule, node);
    const message =
      (computed && toMessage(computed)) || rule.message || `failed rule: ${rule.rule.trim()}`;
    const path = (node.check.path + (rule.fieldPath ?? "")).replace(/^\./, "");
    const check = new FieldErrorCollector(path, node.check.errors);
    if (rule.reason === "FieldValueForbidden") check.forbidden(message);
    else if (rule.reason === "FieldValueRequired") check.required(message);
    else check.invalid(typeof node.value === "object" ? node.schema.type : node.value, message);
  }

  #evaluate(expression: string, rule: ValidationRule, node: SchemaNode): CelResult {
    const program = compileCel(expression);
    if (typeof program === "string") return { kind: "unsupported", message: program, cost: 0 };
    const convert = (value: unknown) => toCelValue(value, node.schema, this.#converted);
    const before = program.variables.has("oldSelf") ? convert(node.before ?? undefined) : undefined;
    const oldSelf = rule.optionalOldSelf ? toCelOptional(before) : before;
    const result = evaluateCel(program, { self: convert(node.value), oldSelf });
    this.#ruleCost += result.cost;
    return result;
  }
}

function validateEmbedded(object: UnstructuredObject, check: FieldErrorCollector): void {
  for (const key of ["apiVersion", "kind"]) check.at(key).requiredText(asString(object[key]));
  const metadata: Partial<ObjectMeta> = toObjectOrEmpty(object["metadata"]);
  check.at("metadata.name").matches(metadata.name, validatePathSegment);
  validateTemplateMeta(metadata, check.at("metadata"));
}

/** Returns the type that the schema demands, if the value does not have it. */
function findTypeMismatch(value: unknown, schema: JsonSchema): string | undefined {
  const expected = schema["x-kubernetes-int-or-string"] ? "integer,string" : schema.type;
  const actual = getJsonType(value);
  const isAllowed = expected?.includes(actual) || (expected === "number" && actual === "integer");
  return isAllowed ? undefined : expected;
}

function getJsonType(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  return Number.isInteger(value) && Math.abs(Number(value)) <= 2 ** 63 ? "integer" : typeof value;
}
