import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type AnyKubeObject,
  type BuiltInKind,
  getApiVersion,
} from "../../../model/kubernetes/index.ts";
import {
  getSchemaForKind,
  type StructType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type ValueType,
} from "../../../model/kubernetes/schema/index.ts";
import {
  APPLIED_FIELDS,
  HARMLESS_FIELDS,
  MATCHING_VALUES,
  REFUSED_FIELDS,
  toFieldSet,
} from "./declarations.ts";
import { FIELD_CHECKS, NO_EFFECT } from "./exceptions.ts";

const APPLIED = toFieldSet(APPLIED_FIELDS);
const HARMLESS = toFieldSet(HARMLESS_FIELDS);
const REFUSED = toFieldSet(REFUSED_FIELDS);
const HEADER_FIELDS = ["apiVersion", "kind", "metadata", "status"];

/** Returns what Kvorum does with a field. A field without a declaration is `inert`. */
export function classifyField(
  struct: StructType,
  name: string,
): "applied" | "harmless" | "refused" | "inert" {
  if (struct.fields.has("metadata")) {
    if (name === "spec") return "applied";
    if (HEADER_FIELDS.includes(name)) return "harmless";
  }
  const key = `${struct.name}.${name}`;
  if (APPLIED.has(key)) return "applied";
  if (HARMLESS.has(key)) return "harmless";
  return REFUSED.has(key) ? "refused" : "inert";
}

/** Returns a warning for each field of a built-in object that does not have its usual effect. */
export function listFieldWarnings(object: AnyKubeObject): readonly string[] {
  const warnings = new Set<string>();
  const { namespace } = object.metadata;
  const visit = (value: unknown, type: ValueType | undefined, path: string): void => {
    if (type?.kind === "list")
      for (const item of toArrayOrEmpty(value)) visit(item, type.item, `${path}[]`);
    if (type?.kind !== "struct") return;
    const parent = toObjectOrEmpty(value);
    for (const [name, child] of Object.entries(parent)) {
      const key = `${type.name}.${name}`;
      const support = classifyField(type, name);
      const childPath = path === "" ? name : `${path}.${name}`;
      const check = FIELD_CHECKS[key];
      const isIgnored = check === undefined && support === "inert" && asksForEffect(key, child);
      const warning = isIgnored ? NO_EFFECT : check?.(child, { parent, namespace });
      if (warning !== undefined) warnings.add(`${childPath}: ${warning}`);
      if (support === "applied") visit(child, type.fields.get(name)?.type, childPath);
    }
  };
  visit(object, getSchemaForKind(getApiVersion(object.kind as BuiltInKind), object.kind), "");
  return [...warnings].sort();
}

/** Reports whether the value of an inert field asks for something that Kvorum does not do. */
function asksForEffect(key: string, value: unknown): boolean {
  const inertValues = [false, {}, ...(MATCHING_VALUES[key] ?? [])];
  return !inertValues.some((inert) => deepEqual(inert, value));
}
