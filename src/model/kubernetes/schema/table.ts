import { assert } from "../../../lib/util/assert.ts";
import type { UnstructuredObject } from "./fields.ts";
import schemas from "./schemas.json" with { type: "json" };

/** An OpenAPI schema, with Kubernetes' extensions and the protobuf field number. */
export interface OpenApiSchema {
  readonly $ref?: string;
  readonly type?: string;
  readonly format?: string;
  readonly enum?: readonly string[];
  readonly default?: unknown;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
  readonly additionalProperties?: OpenApiSchema;
  readonly items?: OpenApiSchema;
  readonly "x-protobuf"?: readonly number[];
  readonly "x-kubernetes-map-type"?: string;
  readonly "x-kubernetes-list-type"?: string;
  readonly "x-kubernetes-list-map-keys"?: readonly string[];
  readonly "x-kubernetes-patch-strategy"?: string;
  readonly "x-kubernetes-patch-merge-key"?: string;
  readonly "x-kubernetes-group-version-kind"?: readonly {
    readonly group: string;
    readonly version: string;
    readonly kind: string;
  }[];
}

export const OPENAPI_SCHEMAS = schemas as Readonly<Record<string, OpenApiSchema>>;
export const SCHEMA_REF_PREFIX = "#/components/schemas/";

/** The type of a value in an OpenAPI schema, with every `$ref` resolved. */
export type ValueType = ScalarType | StructType | ListType | MapType;

export interface ScalarType {
  readonly kind:
    | "string"
    | "bytes"
    | "int32"
    | "int64"
    | "boolean"
    | "quantity"
    | "intOrString"
    | "time"
    | "microTime"
    | "opaque";
  readonly values?: readonly string[] | undefined;
}

export interface StructType {
  readonly kind: "struct";
  /** The name without its package, such as `PodSpec`. */
  readonly name: string;
  readonly fields: ReadonlyMap<string, SchemaField>;
  /** True if server-side apply replaces the whole value and does not merge its fields. */
  readonly atomic: boolean;
  /** The type of the fields that a custom schema allows without naming them. */
  readonly otherFields?: ValueType | undefined;
  /** Replaces the generic decoder for a custom object, which has other rules. */
  readonly decode?: (input: unknown, partial: boolean) => DecodedObject;
}

export interface DecodedObject {
  readonly value: UnstructuredObject;
  /**
   * The paths of the input fields that the schema does not define. These fields are omitted from
   * `value`.
   */
  readonly unknownFields: readonly string[];
}

interface MapType {
  readonly kind: "map";
  readonly item: ValueType;
  readonly atomic: boolean;
}

export interface ListType {
  readonly kind: "list";
  readonly item: ValueType;
  /**
   * The fields that identify a list item in server-side apply. Empty if the list is a set, and
   * `undefined` if the list is atomic.
   */
  readonly applyKeys: readonly string[] | undefined;
  /**
   * The fields that identify a list item in a strategic merge patch, in the same format as
   * `applyKeys`.
   */
  readonly patchKeys: readonly string[] | undefined;
}

export interface SchemaField {
  readonly type: ValueType;
  readonly required: boolean;
  readonly default: unknown;
  /**
   * The path to this field, as protobuf field numbers. The path has several numbers if the field
   * belongs to a message that is nested in protobuf but inlined in JSON.
   */
  readonly protobuf: readonly number[];
}

const SPECIAL_TYPES: ReadonlyMap<string, ScalarType["kind"]> = new Map([
  ["Quantity", "quantity"],
  ["IntOrString", "intOrString"],
  ["Time", "time"],
  ["MicroTime", "microTime"],
]);

const compiled = new Map<string, ValueType>();
const namesByKind: ReadonlyMap<string, string> = new Map(
  Object.entries(OPENAPI_SCHEMAS).flatMap(([name, schema]) =>
    (schema["x-kubernetes-group-version-kind"] ?? []).map(({ group, version, kind }) => [
      `${group === "" ? version : `${group}/${version}`} ${kind}`,
      name,
    ]),
  ),
);

/** Returns the name of a served kind's schema. */
export function getSchemaName(apiVersion: string, kind: string): string {
  const name = namesByKind.get(`${apiVersion} ${kind}`);
  assert(name !== undefined, "every served kind has a schema");
  return name;
}

export function getSchemaForKind(apiVersion: string, kind: string): StructType {
  return getStructType(getSchemaName(apiVersion, kind));
}

export function getStructType(name: string): StructType {
  const type = getNamedType(name);
  assert(type.kind === "struct", "the schema describes an object");
  return type;
}

/** Returns the type of a struct's field or a map's value, or `undefined` if there is none. */
export function getChildType(type: ValueType | undefined, key: string): ValueType | undefined {
  if (type?.kind === "struct") return type.fields.get(key)?.type ?? type.otherFields;
  return type?.kind === "map" ? type.item : undefined;
}

function getNamedType(fullName: string): ValueType {
  const type = compiled.get(fullName) ?? compileNamedType(fullName);
  compiled.set(fullName, type);
  return type;
}

function compileNamedType(fullName: string): ValueType {
  const schema = OPENAPI_SCHEMAS[fullName];
  assert(schema !== undefined, "every referenced schema exists");
  const name = fullName.slice(fullName.lastIndexOf(".") + 1);
  if (schema.properties === undefined) return { kind: SPECIAL_TYPES.get(name) ?? "opaque" };
  const fields = Object.entries(schema.properties).map(([key, property]): [string, SchemaField] => [
    key,
    {
      type: compileType(property),
      required: schema.required?.includes(key) ?? false,
      default: property.default,
      protobuf: property["x-protobuf"] ?? [],
    },
  ]);
  return { kind: "struct", name, fields: new Map(fields), atomic: isAtomic(schema) };
}

function compileType(schema: OpenApiSchema): ValueType {
  if (schema.$ref !== undefined) {
    const type = getNamedType(schema.$ref.slice(SCHEMA_REF_PREFIX.length));
    return type.kind === "struct" && isAtomic(schema) ? { ...type, atomic: true } : type;
  }
  if (schema.items !== undefined) return compileList(schema, compileType(schema.items));
  if (schema.additionalProperties !== undefined)
    return {
      kind: "map",
      item: compileType(schema.additionalProperties),
      atomic: isAtomic(schema),
    };
  if (schema.type === "integer") return { kind: schema.format === "int32" ? "int32" : "int64" };
  if (schema.type === "boolean") return { kind: "boolean" };
  if (schema.type !== "string") return { kind: "opaque" };
  return { kind: schema.format === "byte" ? "bytes" : "string", values: schema.enum };
}

function compileList(schema: OpenApiSchema, item: ValueType): ListType {
  const mergeKey = schema["x-kubernetes-patch-merge-key"];
  const merges = schema["x-kubernetes-patch-strategy"]?.includes("merge") ?? false;
  const patchKeys = mergeKey === undefined ? [] : [mergeKey];
  const isSet = schema["x-kubernetes-list-type"] === "set";
  return {
    kind: "list",
    item,
    applyKeys: isSet ? [] : schema["x-kubernetes-list-map-keys"],
    patchKeys: merges ? patchKeys : undefined,
  };
}

function isAtomic(schema: OpenApiSchema): boolean {
  return schema["x-kubernetes-map-type"] === "atomic";
}
