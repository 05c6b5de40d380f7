import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

/** Returns the value at a dotted path such as `Spec.Name`, or `undefined` if it is missing. */
export function getValueAtPath(value: JsonValue | undefined, path: string): JsonValue | undefined {
  let current = value;
  for (const name of path.split(".")) current = isJsonObject(current) ? current[name] : undefined;
  return current ?? undefined;
}

export function getStringAtPath(value: JsonValue | undefined, path: string): string {
  const found = getValueAtPath(value, path);
  return typeof found === "string" ? found : "";
}

export function getNumberAtPath(value: JsonValue | undefined, path: string, fallback = 0): number {
  const found = getValueAtPath(value, path);
  return typeof found === "number" || typeof found === "bigint" ? Number(found) : fallback;
}

export function getObjectAtPath(value: JsonValue | undefined, path: string): JsonObject {
  const found = getValueAtPath(value, path);
  return isJsonObject(found) ? found : {};
}

export function getArrayAtPath(value: JsonValue | undefined, path: string): readonly JsonValue[] {
  const found = getValueAtPath(value, path);
  return isJsonArray(found) ? found : [];
}
