import { PbfReader } from "pbf";
import { checkJsonValueCount } from "../../../lib/util/encoding/json-size.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { formatTime } from "../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  type StructType,
  type UnstructuredObject,
  type ValueType,
} from "../../../model/kubernetes/schema/index.ts";
import { MAX_BODY_DEPTH, MAX_LIST_ITEMS, MAX_PROTOBUF_VALUES } from "./limits.ts";

const MAGIC = Buffer.from("k8s\0");
const VARINT = 0;
const FIXED_64 = 1;
const LENGTH_DELIMITED = 2;

type SchemaEncoding =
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
const SCHEMA_FIELDS: Readonly<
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
const RULE_FIELDS = ["rule", "message", "messageExpression", "reason", "fieldPath"];

type WireValue = number | Buffer;
/** A parsed protobuf message, which maps each field number to all of that field's values. */
type Message = ReadonlyMap<number, readonly WireValue[]>;

/** The number of values decoded so far. An empty message takes two bytes, but becomes an object. */
interface ValueCount {
  values: number;
}

/**
 * Converts a body in Kubernetes' protobuf envelope to its JSON form. Unset fields arrive as zero
 * values, which `decodeObject` drops. Throws `StatusError` with code 400.
 */
export function decodeProtobuf(body: Buffer, type: StructType): UnstructuredObject {
  try {
    if (!body.subarray(0, MAGIC.length).equals(MAGIC)) throw new Error("the prefix is missing");
    const envelope = parseMessage(body.subarray(MAGIC.length));
    const typeMeta = parseMessage(getLast(envelope, 1));
    return {
      apiVersion: toText(getLast(typeMeta, 1)),
      kind: toText(getLast(typeMeta, 2)),
      ...decodeStruct(parseMessage(getLast(envelope, 2)), type, { values: 0 }),
    };
  } catch (error) {
    throw createBadRequestError(`the body is not valid protobuf: ${getErrorMessage(error)}`);
  }
}

function parseMessage(value: WireValue | undefined): Message {
  const bytes = toBytes(value);
  const reader = new PbfReader(bytes);
  const message = new Map<number, WireValue[]>();
  while (reader.pos < bytes.length) {
    const tag = reader.readVarint();
    const values = message.get(tag >>> 3) ?? [];
    message.set(tag >>> 3, values);
    values.push(readWireValue(reader, bytes, tag & 7));
    if (reader.pos > bytes.length) throw new Error("a field is truncated");
    if (Math.max(values.length, message.size) > MAX_LIST_ITEMS)
      throw new Error(`a list has more than ${MAX_LIST_ITEMS} items`);
  }
  return message;
}

function readWireValue(reader: PbfReader, bytes: Buffer, wireType: number): WireValue {
  if (wireType === VARINT) return reader.readVarint(true);
  if (wireType === FIXED_64) return reader.readDouble();
  if (wireType !== LENGTH_DELIMITED) throw new Error(`unexpected wire type ${wireType}`);
  const length = reader.readVarint();
  reader.pos += length;
  return bytes.subarray(reader.pos - length, reader.pos);
}

function decodeStruct(message: Message, type: StructType, count: ValueCount): UnstructuredObject {
  const result: Record<string, unknown> = {};
  for (const [name, field] of type.fields) {
    const parent = field.protobuf
      .slice(0, -1)
      .reduce((outer, number) => parseMessage(getLast(outer, number)), message);
    const values = parent.get(field.protobuf.at(-1) ?? -1);
    const value =
      values &&
      (name === "openAPIV3Schema"
        ? decodeSchema(values.at(-1), count, 0)
        : decodeField(values, field.type, count));
    if (value !== undefined) result[name] = value;
  }
  return result;
}

function countValues(values: readonly WireValue[], count: ValueCount): void {
  count.values += values.length;
  if (count.values > MAX_PROTOBUF_VALUES)
    throw new Error(`it has more than ${MAX_PROTOBUF_VALUES} values`);
}

function decodeField(values: readonly WireValue[], type: ValueType, count: ValueCount): unknown {
  countValues(values, count);
  if (type.kind === "list") return values.map((value) => decodeValue(value, type.item, count));
  if (type.kind !== "map") return decodeValue(values.at(-1), type, count);
  const entries = values.map(parseMessage);
  return Object.fromEntries(
    entries.map((entry) => [
      toText(getLast(entry, 1)),
      decodeValue(getLast(entry, 2), type.item, count),
    ]),
  );
}

function decodeValue(value: WireValue | undefined, type: ValueType, count: ValueCount): unknown {
  switch (type.kind) {
    case "string":
      return toText(value);
    case "bytes":
      return toBytes(value).toString("base64");
    case "int32":
    case "int64":
      return toNumber(value);
    case "boolean":
      return toNumber(value) !== 0;
    case "struct":
      return decodeStruct(parseMessage(value), type, count);
    default:
      return decodeWrapper(parseMessage(value), type);
  }
}

/**
 * Decodes the types that are represented as a message in protobuf but as a single value in JSON.
 */
function decodeWrapper(message: Message, { kind }: ValueType): unknown {
  const first = getLast(message, 1);
  if (kind === "intOrString")
    return toNumber(first) === 0 ? toNumber(getLast(message, 2)) : toText(getLast(message, 3));
  if (first === undefined) return undefined;
  if (kind === "quantity") return toText(first);
  if (kind === "opaque") {
    checkJsonValueCount(toBytes(first));
    return JSON.parse(toText(first));
  }
  const nanos = String(toNumber(getLast(message, 2))).padStart(9, "0");
  return formatTime(toNumber(first) * 1000).replace("Z", `.${nanos}Z`);
}

/** Decodes the schema in a definition. The schema table cannot describe this recursive type. */
function decodeSchema(
  input: WireValue | undefined,
  count: ValueCount,
  depth: number,
): UnstructuredObject {
  if (depth > MAX_BODY_DEPTH) throw new Error("a schema is nested too deeply");
  const toSchema = (value: WireValue | undefined) => decodeSchema(value, count, depth + 1);
  const decoders: Record<SchemaEncoding, (value: WireValue) => unknown> = {
    text: (value) => toText(value) || undefined,
    flag: (value) => toNumber(value) !== 0 || undefined,
    number: toNumber,
    json: (value) => decodeWrapper(parseMessage(value), { kind: "opaque" }),
    schema: toSchema,
    items: (value) => toSchema(getLast(parseMessage(value), 1)),
    property(value) {
      const entry = parseMessage(value);
      return [toText(getLast(entry, 1)), toSchema(getLast(entry, 2))];
    },
    flagOrSchema(value) {
      const choice = parseMessage(value);
      return choice.has(2) ? toSchema(getLast(choice, 2)) : toNumber(getLast(choice, 1)) !== 0;
    },
    rule(value) {
      const rule = parseMessage(value);
      const texts = RULE_FIELDS.map((name, at) => [name, toText(getLast(rule, at + 1))]);
      const isOptional = toNumber(getLast(rule, 6)) !== 0;
      return Object.fromEntries(
        [...texts, ["optionalOldSelf", isOptional]].filter(([, set]) => set),
      );
    },
  };
  const schema: Record<string, unknown> = {};
  for (const [number, values] of parseMessage(input)) {
    const [name, encoding, isList] = SCHEMA_FIELDS[number] ?? [];
    if (name === undefined || encoding === undefined) continue;
    const decoded = values.map(decoders[encoding]);
    if (!isList && decoded.at(-1) === undefined) continue;
    countValues(values, count);
    if (encoding === "property") schema[name] = Object.fromEntries(decoded as [string, unknown][]);
    else schema[name] = isList ? decoded : decoded.at(-1);
  }
  return schema;
}

function getLast(message: Message, field: number): WireValue | undefined {
  return message.get(field)?.at(-1);
}

function toBytes(value: WireValue = Buffer.alloc(0)): Buffer {
  if (typeof value === "number") throw new Error("a field has a number instead of bytes");
  return value;
}

function toText(value: WireValue | undefined): string {
  return toBytes(value).toString("utf8");
}

function toNumber(value: WireValue = 0): number {
  if (typeof value !== "number") throw new Error("a field has bytes instead of a number");
  return value;
}
