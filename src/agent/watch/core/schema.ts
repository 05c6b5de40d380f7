import { assertNever } from "../../../lib/util/assert.ts";
import {
  asJsonObject,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";

/**
 * Describes how to re-encode a response so that handlers see the same fields, in the same order, as
 * with Consul's Go client. `any` passes a value through with sorted keys. `map` and `list` become
 * `null` if absent. `first` is the first element of a list, or `null`.
 */
export type WatchOutputSchema =
  | { readonly kind: "text"; readonly otherwise?: string }
  | { readonly kind: "number" | "flag" | "any" | "bytes" }
  | { readonly kind: "map" | "list" | "first"; readonly of: WatchOutputSchema }
  | { readonly kind: "struct"; readonly fields: readonly WatchOutputField[] };

export interface WatchOutputField {
  readonly name: string;
  readonly schema: WatchOutputSchema;
  /** Omit the field when it is empty, like Go's `omitempty`. */
  readonly optional: boolean;
}

/** Re-encodes a value according to a schema. */
export function applyOutputSchema(
  value: JsonValue | undefined,
  schema: WatchOutputSchema,
): JsonValue {
  switch (schema.kind) {
    case "text":
      return typeof value === "string" ? value : (schema.otherwise ?? "");
    case "bytes":
      return typeof value === "string" && value !== "" ? value : null;
    case "number":
      return typeof value === "number" || typeof value === "bigint" ? value : 0;
    case "flag":
      return value === true;
    case "any":
      return sortKeys(value ?? null);
    case "list":
      return isJsonArray(value) ? value.map((each) => applyOutputSchema(each, schema.of)) : null;
    case "first":
      return isJsonArray(value) && value[0] !== undefined
        ? applyOutputSchema(value[0], schema.of)
        : null;
    case "map": {
      if (!isJsonObject(value)) return null;
      return Object.fromEntries(
        sortedEntries(value).map(([key, each]) => [key, applyOutputSchema(each, schema.of)]),
      );
    }
    case "struct": {
      const from = asJsonObject(value);
      const fields = schema.fields.filter(
        ({ name, optional }) => !optional || !isEmpty(from[name]),
      );
      return Object.fromEntries(
        fields.map((field) => [field.name, applyOutputSchema(from[field.name], field.schema)]),
      );
    }
    default:
      return assertNever(schema);
  }
}

function isEmpty(value: JsonValue | undefined): boolean {
  if (isJsonArray(value)) return value.length === 0;
  if (isJsonObject(value)) return Object.keys(value).length === 0;
  return value === undefined || value === null || value === "" || value === 0 || value === false;
}

function sortKeys(value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map(sortKeys);
  return isJsonObject(value)
    ? Object.fromEntries(sortedEntries(value).map(([key, each]) => [key, sortKeys(each)]))
    : value;
}

function sortedEntries(value: JsonObject): readonly (readonly [string, JsonValue])[] {
  return Object.entries(value)
    .map(([key, each]) => [key, each ?? null] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}
