import { isJsonArray, type JsonValue } from "../json.ts";

export interface GoUnmarshalTarget {
  readonly type: string;
  /** The innermost struct that contains the value. */
  readonly struct: string;
  /** Dotted path from the root, or empty for the root itself. */
  readonly path: string;
  /**
   * Whether to include the numeric value in the error message. Go includes the value when a number
   * does not fit the target type.
   */
  readonly showsNumber?: boolean;
}

/** Returns the message of Go's `json.UnmarshalTypeError` for a value of the wrong type. */
export function formatGoTypeError(
  value: JsonValue,
  { type, struct, path, showsNumber = false }: GoUnmarshalTarget,
): string {
  const kind = getJsonKind(value);
  const found = kind === "number" && showsNumber ? `number ${value}` : kind;
  const target = path === "" ? "Go value" : `Go struct field ${struct}.${path}`;
  return `json: cannot unmarshal ${found} into ${target} of type ${type}`;
}

function getJsonKind(value: JsonValue): string {
  if (isJsonArray(value)) return "array";
  if (typeof value === "boolean") return "bool";
  return typeof value === "bigint" ? "number" : typeof value;
}
