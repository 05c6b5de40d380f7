import {
  booleanSchema,
  dictionary,
  list,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
} from "../../../lib/util/schema.ts";
import type { ObjectOwner } from "../ownership.ts";
import type { Labels } from "../spec.ts";

/** Accepts any 64-bit integer. Values beyond 2^53 are rounded, as no field needs that precision. */
export const int64Schema: Schema<number> = (value, path) =>
  typeof value === "bigint" || Number.isInteger(value)
    ? Number(value)
    : throwSchemaError("a whole number", path);

export const uint64NumberSchema: Schema<number> = (value, path) => {
  const number = int64Schema(value, path);
  return number >= 0 ? number : throwSchemaError("a whole number from 0", path);
};

export function integerInRange(min: number, max: number): Schema<number> {
  return (value, path) => {
    const number = int64Schema(value, path);
    return number >= min && number <= max
      ? number
      : throwSchemaError(`a number from ${min} to ${max}`, path);
  };
}

export const nonEmptyStringSchema: Schema<string> = (value, path) =>
  stringSchema(value, path) || throwSchemaError("non-empty text", path);

export function withDefault<T>(schema: Schema<T>, fallback: NoInfer<T>): Schema<T> {
  return (value, path) => optional(schema)(value, path) ?? fallback;
}

/**
 * Wraps a schema so that it rejects unknown fields. Silently dropping such a field could discard a
 * restriction that the client requested.
 */
export function rejectUnknownFields<T>(schema: Schema<T>): Schema<T> {
  return (value, path) => {
    const decoded = schema(value, path);
    checkAllDecoded(value, decoded, path);
    return decoded;
  };
}

function checkAllDecoded(input: unknown, decoded: unknown, path: string): void {
  if (input === undefined || input === null) return;
  if (decoded === undefined) throwSchemaError("a known field", path);
  if (typeof input !== "object" || input === decoded) return;
  const fields = new Map(Object.entries(decoded ?? {}));
  for (const [name, value] of Object.entries(input))
    checkAllDecoded(value, fields.get(name), `${path}.${name}`);
}

export const optionalStringSchema = optional(stringSchema);
export const optionalStringListSchema = optional(list(stringSchema));
export const optionalBooleanSchema = optional(booleanSchema);
export const optionalIntSchema = optional(int64Schema);
export const optionalUintSchema = optional(uint64NumberSchema);
export const optionalLabelsSchema = optional(dictionary(stringSchema));
export const emptyObjectSchema = record<Readonly<Record<string, never>>>({});
export const portNumberSchema = integerInRange(1, 65_535);
export const portProtocolSchema = oneOf("tcp", "udp", "sctp");
export const portReferenceSchema: Schema<number | string> = (value, path) =>
  typeof value === "string" ? nonEmptyStringSchema(value, path) : portNumberSchema(value, path);

export const driverConfigSchema = record<{ readonly Name?: string; readonly Options?: Labels }>({
  Name: optionalStringSchema,
  Options: optionalLabelsSchema,
});

export const ownerSchema = record<ObjectOwner>({
  FrontEnd: oneOf("compose", "kubernetes"),
  Kind: nonEmptyStringSchema,
  Name: nonEmptyStringSchema,
  Uid: optionalStringSchema,
});

export const annotationFieldSchemas = {
  Name: stringSchema,
  Labels: withDefault(dictionary(stringSchema), {}),
  Namespace: optionalStringSchema,
  Owner: optional(ownerSchema),
};
