import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { getOwnEntry, isRecord } from "../../../lib/util/objects.ts";
import type {
  AnyKubeObject,
  CustomResourceDefinition,
  DefinitionVersion,
  JsonSchema,
} from "../index.ts";
import { decodeObject } from "./decode.ts";
import { createBadRequestError } from "./errors.ts";
import type { UnstructuredObject } from "./fields.ts";
import {
  type DecodedObject,
  getStructType,
  type SchemaField,
  type StructType,
  type ValueType,
} from "./table.ts";

export const OBJECT_META_SCHEMA = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

/** Allows any value. */
const ANY_SCHEMA: JsonSchema = { "x-kubernetes-preserve-unknown-fields": true, nullable: true };
/** The type of a value without a schema. Its objects are merged, and its lists are replaced. */
const ANY_TYPE: ValueType = {
  kind: "map",
  atomic: false,
  get item() {
    return ANY_TYPE;
  },
};

export function getVersionSchema({ schema }: DefinitionVersion): JsonSchema {
  return schema?.openAPIV3Schema ?? ANY_SCHEMA;
}

/** Returns the type with which the objects of a custom resource are decoded and merged. */
export const getCustomType = memoizeByObject((version: DefinitionVersion): StructType => {
  const schema = getVersionSchema(version);
  return {
    ...compileStruct(schema, true),
    decode: (input, partial) => decodeCustomObject(input, schema, partial),
  };
});

/** Gives a custom object the `apiVersion`, the defaults and only the fields of a version. */
export function convertWithoutWebhook(
  object: object,
  { spec }: CustomResourceDefinition,
  version: DefinitionVersion,
): AnyKubeObject {
  const { metadata, ...content } = object as UnstructuredObject;
  const { value } = decodeCustomObject(content, getVersionSchema(version), false);
  const converted: object = { ...value, apiVersion: `${spec.group}/${version.name}`, metadata };
  return converted as AnyKubeObject;
}

/** Returns the schema of an object's field, or `undefined` if it has none. */
export function getFieldSchema(schema: JsonSchema, key: string): JsonSchema | undefined {
  const { properties, additionalProperties: others } = schema;
  return getOwnEntry(properties, key) ?? (others === true ? ANY_SCHEMA : others || undefined);
}

/** Returns a schema's default, with the defaults of its own fields. */
export function pruneDefault(schema: JsonSchema): unknown {
  return new Pruner(false).prune(schema.default, schema, "");
}

const listDefaultedFields = memoizeByObject((schema: JsonSchema): readonly [string, JsonSchema][] =>
  Object.entries(schema.properties ?? {}).filter(([, field]) => (field.default ?? null) !== null),
);

function compileType(schema: JsonSchema): ValueType {
  if (schema.type === "object")
    return compileStruct(schema, schema["x-kubernetes-embedded-resource"] === true);
  if (schema.items === undefined) return ANY_TYPE;
  const isSet = schema["x-kubernetes-list-type"] === "set";
  const applyKeys = isSet ? [] : schema["x-kubernetes-list-map-keys"];
  return { kind: "list", item: compileType(schema.items), applyKeys, patchKeys: undefined };
}

function compileStruct(schema: JsonSchema, isResource: boolean): StructType {
  const toField = (type: ValueType, value?: unknown): SchemaField => ({
    type,
    required: false,
    default: value,
    protobuf: [],
  });
  const fields = new Map<string, SchemaField>();
  for (const [key, property] of Object.entries(schema.properties ?? {}))
    fields.set(key, toField(compileType(property), property.default));
  if (isResource) fields.set("metadata", toField(getStructType(OBJECT_META_SCHEMA)));
  const others = schema.additionalProperties;
  return {
    kind: "struct",
    name: "",
    fields,
    atomic: schema["x-kubernetes-map-type"] === "atomic",
    otherFields: typeof others === "object" ? compileType(others) : ANY_TYPE,
  };
}

/**
 * Removes the fields that the schema does not define, and adds its defaults unless `partial` is
 * set. Values of the wrong type are kept, so that validation reports them.
 */
function decodeCustomObject(input: unknown, schema: JsonSchema, partial: boolean): DecodedObject {
  if (!isRecord(input)) throw createBadRequestError("the body must be an object");
  const pruner = new Pruner(partial);
  return { value: pruner.pruneResource(input, schema, ""), unknownFields: pruner.unknownFields };
}

class Pruner {
  readonly unknownFields: string[] = [];
  readonly #partial: boolean;

  constructor(partial: boolean) {
    this.#partial = partial;
  }

  /** Prunes a whole object, which has a type and standard metadata whatever its schema says. */
  pruneResource(input: UnstructuredObject, schema: JsonSchema, prefix: string): UnstructuredObject {
    const { apiVersion, kind, metadata, ...rest } = input;
    const header = Object.entries({ apiVersion, kind }).filter(([, text]) => text !== undefined);
    const content = {
      ...this.#pruneObject(rest, schema, prefix, false),
      ...Object.fromEntries(header),
    };
    if (metadata === undefined || metadata === null) return content;
    const decoded = decodeObject(metadata, getStructType(OBJECT_META_SCHEMA), this.#partial);
    for (const path of decoded.unknownFields) this.unknownFields.push(`${prefix}metadata.${path}`);
    return { ...content, metadata: decoded.value };
  }

  /** `isInOpenList` is true for the items of a list that preserves unknown fields. */
  prune(value: unknown, schema: JsonSchema, path: string, isInOpenList = false): unknown {
    const { items } = schema;
    if (Array.isArray(value) && items !== undefined) {
      const isOpen = isInOpenList || schema["x-kubernetes-preserve-unknown-fields"] === true;
      return value.map((item, at) => {
        const filled = item === null && !items.nullable ? (items.default ?? null) : item;
        return this.prune(filled, items, `${path}[${at}]`, isOpen);
      });
    }
    if (!isRecord(value) || (schema.type ?? "object") !== "object") return value;
    return schema["x-kubernetes-embedded-resource"]
      ? this.pruneResource(value, schema, `${path}.`)
      : this.#pruneObject(value, schema, `${path}.`, isInOpenList);
  }

  #pruneObject(
    input: UnstructuredObject,
    schema: JsonSchema,
    prefix: string,
    isInOpenList: boolean,
  ): UnstructuredObject {
    const isOpen = isInOpenList || schema["x-kubernetes-preserve-unknown-fields"] === true;
    const fields = new Map<string, unknown>();
    for (const [key, value] of Object.entries(input)) {
      if (value === undefined) continue;
      const child = getFieldSchema(schema, key);
      if (child === undefined) {
        if (isOpen) fields.set(key, value);
        else this.unknownFields.push(prefix + key);
      } else if (value !== null || child.nullable)
        fields.set(key, this.prune(value, child, prefix + key));
    }
    for (const [key, child] of this.#partial ? [] : listDefaultedFields(schema))
      if (!fields.has(key)) fields.set(key, pruneDefault(child));
    return Object.fromEntries(fields);
  }
}
