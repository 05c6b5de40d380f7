import { type JsonObject, quoteJson, writeJson } from "../../lib/util/json.ts";

/** Encodes a list of strings. `undefined` becomes `null`, like a nil slice in Go. */
export function writeStringList(texts: readonly string[] | undefined): string {
  return texts === undefined ? "null" : `[${texts.map(quoteJson).join(",")}]`;
}

/** Encodes a string map with sorted keys, as Go does. `undefined` becomes `null`. */
export function writeStringMap(map: Readonly<Record<string, string>> | undefined): string {
  return writeJsonMap(map, quoteJson);
}

export function writeJsonMap<T>(
  map: Readonly<Record<string, T>> | undefined,
  write: (value: T) => string,
): string {
  if (map === undefined) return "null";
  const members = Object.entries(map).sort(byName);
  return `{${members.map(([name, value]) => `${quoteJson(name)}:${write(value)}`).join(",")}}`;
}

export function writeJsonList<T>(items: readonly T[], write: (item: T) => string): string {
  let out = "[";
  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    if (item !== undefined) out += at === 0 ? write(item) : `,${write(item)}`;
  }
  return `${out}]`;
}

function byName(a: readonly [string, unknown], b: readonly [string, unknown]): number {
  return a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0;
}

/** Encodes settings that a row stores as a decoder produced them, or `absent` if it has none. */
export function writeStoredJson(settings: unknown, absent = "{}"): string {
  return typeof settings === "object" && settings !== null
    ? writeJson(settings as JsonObject)
    : absent;
}
