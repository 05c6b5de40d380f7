export type SchemaEncoding =
  | "text"
  | "flag"
  | "number"
  | "json"
  | "schema"
  | "items"
  | "property"
  | "flagOrSchema"
  | "rule";

/** The keywords of a structural schema, by their field number in protobuf. */
export const SCHEMA_FIELDS: Readonly<
  Record<number, readonly [name: string, encoding: SchemaEncoding, isList?: true]>
> = {
  3: ["$ref", "text"],
  4: ["description", "text"],
  5: ["type", "text"],
  6: ["format", "text"],
  7: ["title", "text"],
  8: ["default", "json"],
  9: ["maximum", "number"],
  10: ["exclusiveMaximum", "flag"],
  11: ["minimum", "number"],
  12: ["exclusiveMinimum", "flag"],
  13: ["maxLength", "number"],
  14: ["minLength", "number"],
  15: ["pattern", "text"],
  16: ["maxItems", "number"],
  17: ["minItems", "number"],
  18: ["uniqueItems", "flag"],
  19: ["multipleOf", "number"],
  20: ["enum", "json", true],
  21: ["maxProperties", "number"],
  22: ["minProperties", "number"],
  23: ["required", "text", true],
  24: ["items", "items"],
  25: ["allOf", "schema", true],
  26: ["oneOf", "schema", true],
  27: ["anyOf", "schema", true],
  28: ["not", "schema"],
  29: ["properties", "property"],
  30: ["additionalProperties", "flagOrSchema"],
  36: ["example", "json"],
  37: ["nullable", "flag"],
  38: ["x-kubernetes-preserve-unknown-fields", "flag"],
  39: ["x-kubernetes-embedded-resource", "flag"],
  40: ["x-kubernetes-int-or-string", "flag"],
  41: ["x-kubernetes-list-map-keys", "text", true],
  42: ["x-kubernetes-list-type", "text"],
  43: ["x-kubernetes-map-type", "text"],
  44: ["x-kubernetes-validations", "rule", true],
};

/** The text fields of a CEL rule, numbered from 1. */
export const RULE_FIELDS = ["rule", "message", "messageExpression", "reason", "fieldPath"];
