// Compares two JSON documents value by value.
import { isUtf8 } from "node:buffer";
import { JsonSyntaxError, parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";

export interface PathChange {
  readonly action: "create" | "update" | "delete";
  /** Such as `db.hosts[0]` or `limits["image/png"]`. */
  readonly path: string;
  /** The values as JSON. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/**
 * Lists the differences of two values, either of which can be absent. The list is empty if one is
 * neither a JSON object nor an array, or if they differ only in format.
 */
export function listPathChanges(
  before: Buffer | undefined,
  after: Buffer | undefined,
): readonly PathChange[] {
  try {
    if (![before, after].every((value) => value === undefined || isDocument(value))) return [];
    const [from, to] = [before, after].map((value) => value && parseSingleJsonValue(`${value}`));
    return [...compareMembers(from, to, "")];
  } catch (error) {
    if (error instanceof JsonSyntaxError || error instanceof RangeError) return [];
    throw error;
  }
}

function isDocument(value: Buffer): boolean {
  return isUtf8(value) && /^\s*[[{]/.test(value.toString());
}

function* compareMembers(
  before: JsonValue | undefined,
  after: JsonValue | undefined,
  parent: string,
): Generator<PathChange> {
  const [oldMembers, newMembers] = [listMembers(before), listMembers(after)];
  for (const step of new Set([...oldMembers.keys(), ...newMembers.keys()])) {
    const path = parent === "" ? step.replace(/^\./, "") : parent + step;
    const [from, to] = [oldMembers.get(step), newMembers.get(step)];
    const areLists = Array.isArray(from) && Array.isArray(to);
    if (areLists || (isJsonObject(from) && isJsonObject(to))) {
      yield* compareMembers(from, to, path);
      continue;
    }
    const [old, next] = [from, to].map((value) => formatValue(value));
    const action = old === undefined ? "create" : next === undefined ? "delete" : "update";
    if (old !== next) yield { action, path, before: old, after: next };
  }
}

function formatValue(value: JsonValue | undefined): string | undefined {
  if (value === undefined) return undefined;
  // `writeJson` supports big integers, but makes the `&` of a URL unreadable.
  return typeof value === "string" ? JSON.stringify(value) : writeJson(value);
}

/** Returns the members of an object or an array, by the part that each adds to a path. */
function listMembers(value: JsonValue | undefined): ReadonlyMap<string, JsonValue | undefined> {
  if (Array.isArray(value)) return new Map(value.map((item, at) => [`[${at}]`, item]));
  const members = Object.entries(isJsonObject(value) ? value : {});
  const formatStep = (name: string): string =>
    /^[\w-]+$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
  return new Map(members.map(([name, member]) => [formatStep(name), member]));
}
