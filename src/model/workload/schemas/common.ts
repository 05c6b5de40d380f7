import {
  dictionary,
  flag,
  list,
  oneOf,
  optional,
  record,
  type Schema,
  text,
  throwSchemaError,
} from "../../../lib/util/schema.ts";
import type { Owner } from "../ownership.ts";
import type { Labels } from "../spec.ts";

/** Accepts any 64-bit integer. Values beyond 2^53 are rounded, as no field needs that precision. */
export const int64: Schema<number> = (value, path) =>
  typeof value === "bigint" || Number.isInteger(value)
    ? Number(value)
    : throwSchemaError("a whole number", path);

export const uint64: Schema<number> = (value, path) => {
  const number = int64(value, path);
  return number >= 0 ? number : throwSchemaError("a whole number from 0", path);
};

export function between(min: number, max: number): Schema<number> {
  return (value, path) => {
    const number = int64(value, path);
    return number >= min && number <= max
      ? number
      : throwSchemaError(`a number from ${min} to ${max}`, path);
  };
}

export const nonEmptyText: Schema<string> = (value, path) =>
  text(value, path) || throwSchemaError("non-empty text", path);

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

export const optionalText = optional(text);
export const optionalTexts = optional(list(text));
export const optionalFlag = optional(flag);
export const optionalInt = optional(int64);
export const optionalUint = optional(uint64);
export const optionalLabels = optional(dictionary(text));
export const emptyObject = record<Readonly<Record<string, never>>>({});
export const portNumber = between(1, 65_535);
export const protocol = oneOf("tcp", "udp", "sctp");
export const portReference: Schema<number | string> = (value, path) =>
  typeof value === "string" ? nonEmptyText(value, path) : portNumber(value, path);

export const driver = record<{ readonly Name?: string; readonly Options?: Labels }>({
  Name: optionalText,
  Options: optionalLabels,
});

export const owner = record<Owner>({
  FrontEnd: oneOf("compose", "kubernetes"),
  Kind: nonEmptyText,
  Name: nonEmptyText,
  Uid: optionalText,
});

export const annotations = {
  Name: text,
  Labels: withDefault(dictionary(text), {}),
  Namespace: optionalText,
  Owner: optional(owner),
};
