import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

/** Returns the value at a dotted path such as `Spec.Name`, or `undefined` if it is missing. */
export function getAtPath(value: JsonValue | undefined, path: string): JsonValue | undefined {
  let current = value;
  for (const name of path.split(".")) current = isJsonObject(current) ? current[name] : undefined;
  return current ?? undefined;
}

export function getStringAt(value: JsonValue | undefined, path: string): string {
  const found = getAtPath(value, path);
  return typeof found === "string" ? found : "";
}

export function getNumberAt(value: JsonValue | undefined, path: string, fallback = 0): number {
  const found = getAtPath(value, path);
  return typeof found === "number" || typeof found === "bigint" ? Number(found) : fallback;
}

export function getObjectAt(value: JsonValue | undefined, path: string): JsonObject {
  const found = getAtPath(value, path);
  return isJsonObject(found) ? found : {};
}

export function getArrayAt(value: JsonValue | undefined, path: string): readonly JsonValue[] {
  const found = getAtPath(value, path);
  return isJsonArray(found) ? found : [];
}
