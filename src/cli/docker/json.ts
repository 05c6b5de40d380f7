import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

/** What stands at a path of names, such as `Spec.Name`; `undefined` when it is not there. */
export function at(value: JsonValue | undefined, path: string): JsonValue | undefined {
  let here = value;
  for (const name of path.split(".")) here = isJsonObject(here) ? here[name] : undefined;
  return here ?? undefined;
}

export function textIn(value: JsonValue | undefined, path: string): string {
  const found = at(value, path);
  return typeof found === "string" ? found : "";
}

export function numberIn(value: JsonValue | undefined, path: string, otherwise = 0): number {
  const found = at(value, path);
  return typeof found === "number" || typeof found === "bigint" ? Number(found) : otherwise;
}

export function objectIn(value: JsonValue | undefined, path: string): JsonObject {
  const found = at(value, path);
  return isJsonObject(found) ? found : {};
}

export function listIn(value: JsonValue | undefined, path: string): readonly JsonValue[] {
  const found = at(value, path);
  return isJsonArray(found) ? found : [];
}
