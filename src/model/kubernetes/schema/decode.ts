import { assertNever } from "../../../lib/util/assert.ts";
import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import { formatGoTypeError } from "../../../lib/util/encoding/go-json.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { isRecord } from "../../../lib/util/objects.ts";
import { canonicalizeQuantity, formatTime, parseTime } from "../index.ts";
import { createBadRequestError } from "./errors.ts";
import type { UnstructuredObject } from "./fields.ts";
import type { DecodedObject, ScalarType, SchemaField, StructType, ValueType } from "./table.ts";

/**
 * Numeric and boolean fields in which 0 or false means "not set". In all other fields, such as
 * `replicas`, zero is a meaningful value.
 */
const ZERO_IS_UNSET: ReadonlySet<string> = new Set(
  `deprecated failureThreshold generation globalDefault healthCheckNodePort hostIPC hostNetwork hostPID
  hostPort initialDelaySeconds minReadySeconds nodePort number observedGeneration paused
  periodSeconds preserveUnknownFields publishNotReadyAddresses readOnly stdin stdinOnce
  successThreshold targetPort timeoutSeconds tty unschedulable`.split(/\s+/),
);
/** Optional string fields in which an empty string has a different meaning than an absent value. */
const EMPTY_IS_SET: ReadonlySet<string> = new Set(["storageClassName"]);
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.(\d{1,9}))?(?:Z|[+-]\d\d:\d\d)$/;

/**
 * Validates a value against its schema and returns its canonical form. This drops nulls, empty
 * collections and unset values, and adds the schema's defaults. If `partial` is set, as for a
 * server-side apply configuration, only nulls are dropped and no defaults are added. Throws
 * `StatusError` with code 400 if a value has the wrong type.
 */
export function decodeObject(input: unknown, type: StructType, partial = false): DecodedObject {
  if (type.decode !== undefined) return type.decode(input, partial);
  const decoder = new Decoder(type.name, partial);
  return { value: decoder.decodeStruct(input, type, ""), unknownFields: decoder.unknownFields };
}

class Decoder {
  readonly unknownFields: string[] = [];
  readonly #rootName: string;
  readonly #partial: boolean;

  constructor(rootName: string, partial: boolean) {
    this.#rootName = rootName;
    this.#partial = partial;
  }

  decodeStruct(input: unknown, type: StructType, path: string): UnstructuredObject {
    if (!isRecord(input)) return this.#throwMismatch(input, type.name, path);
    const getFieldPath = (key: string): string => (path === "" ? key : `${path}.${key}`);
    const result: Record<string, unknown> = {};
    for (const [key, raw] of Object.entries(input)) {
      const field = type.fields.get(key);
      if (field === undefined) this.unknownFields.push(getFieldPath(key));
      else if (raw !== null && raw !== undefined) {
        const value = this.#decode(raw, field.type, getFieldPath(key));
        if (this.#partial || !isUnset(key, field, value)) result[key] = value;
      }
    }
    if (this.#partial) return result;
    for (const [key, field] of type.fields) {
      if (result[key] === undefined && hasDefault(field))
        result[key] = this.#decode(field.default, field.type, getFieldPath(key));
    }
    return result;
  }

  #decode(input: unknown, type: ValueType, path: string): unknown {
    switch (type.kind) {
      case "struct":
        return this.decodeStruct(input ?? {}, type, path);
      case "list":
        if (!Array.isArray(input)) return this.#throwMismatch(input, "array", path);
        return input.map((item, at) => this.#decode(item, type.item, `${path}[${at}]`));
      case "map":
        if (!isRecord(input)) return this.#throwMismatch(input, "map", path);
        return this.#decodeMap(input, type.item, path);
      default:
        return (
          this.#decodeScalar(input ?? getZeroValue(type), type, path) ??
          this.#throwMismatch(input, type.kind, path)
        );
    }
  }

  /** Returns the input itself if it is canonical, because copying a large map is slow. */
  #decodeMap(input: UnstructuredObject, type: ValueType, path: string): UnstructuredObject {
    const changed: [string, unknown][] = [];
    for (const key of Object.keys(input)) {
      const raw = input[key];
      const value = this.#decode(raw, type, `${path}.${key}`);
      if (value !== raw) changed.push([key, value]);
    }
    return changed.length === 0 ? input : { ...input, ...Object.fromEntries(changed) };
  }

  /** Returns `undefined` if the input has the wrong JSON type. */
  #decodeScalar(input: unknown, { kind }: ScalarType, path: string): unknown {
    const isText = typeof input === "string";
    switch (kind) {
      case "string":
        return isText ? input : undefined;
      case "boolean":
        return typeof input === "boolean" ? input : undefined;
      case "int32":
        return isInt32(input) ? input : undefined;
      case "int64":
        return Number.isSafeInteger(input) ? input : undefined;
      case "intOrString":
        return isText || isInt32(input) ? input : undefined;
      case "opaque":
        return isRecord(input) ? input : undefined;
      case "bytes":
        return isText ? this.#decodeBytes(input, path) : undefined;
      case "quantity":
        return isText || typeof input === "number" ? this.#decodeQuantity(input, path) : undefined;
      case "time":
      case "microTime":
        return isText ? this.#decodeTime(input, kind, path) : undefined;
      default:
        return assertNever(kind);
    }
  }

  #decodeBytes(input: string, path: string): string {
    const text = input.replace(/[\r\n]/g, "");
    const offset = findInvalidBase64Offset(text);
    if (offset === undefined) return text;
    return this.#throw(`${path}: illegal base64 data at input byte ${offset}`);
  }

  #decodeQuantity(input: string | number, path: string): string {
    const syntax = "^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$";
    return (
      canonicalizeQuantity(String(input).trim()) ??
      this.#throw(`${path}: quantities must match the regular expression '${syntax}'`)
    );
  }

  #decodeTime(input: string, kind: "time" | "microTime", path: string): string {
    const match = RFC_3339.exec(input);
    const unixMs = parseTime(input);
    if (match === null || Number.isNaN(unixMs))
      return this.#throw(`${path}: cannot parse ${JSON.stringify(input)} as an RFC 3339 time`);
    const micros = (match[1] ?? "").padEnd(6, "0").slice(0, 6);
    return kind === "time" ? formatTime(unixMs) : formatTime(unixMs).replace("Z", `.${micros}Z`);
  }

  #throwMismatch(input: unknown, expected: string, path: string): never {
    const target = { type: expected, struct: this.#rootName, path };
    return this.#throw(formatGoTypeError(input as JsonValue, target));
  }

  #throw(cause: string): never {
    throw createBadRequestError(`the request cannot be handled as a ${this.#rootName}: ${cause}`);
  }
}

function isInt32(value: unknown): boolean {
  return typeof value === "number" && (value | 0) === value;
}

/** Returns the zero value of a scalar type, which replaces `null` items in lists and maps. */
function getZeroValue({ kind }: ScalarType): unknown {
  return kind === "string" || kind === "bytes" ? "" : 0;
}

function isUnset(key: string, { type }: SchemaField, value: unknown): boolean {
  if (type.kind === "list" || type.kind === "map") return Object.keys(value as object).length === 0;
  if (value === "") return !EMPTY_IS_SET.has(key);
  return (value === 0 || value === false) && ZERO_IS_UNSET.has(key);
}

/**
 * Reports whether a field has a default that must be filled in. Returns false for an optional field
 * whose default is the zero value, because such a field is omitted.
 */
function hasDefault(field: SchemaField): boolean {
  return field.default !== undefined && (field.required || Boolean(field.default));
}
