import { isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { at } from "../json.ts";

/** An object with another value at a path of names; what is missing on the way is made, and `undefined` takes the last member away. */
export function edited(object: JsonObject, path: string, value: JsonValue | undefined): JsonObject {
  const [name = "", ...rest] = path.split(".");
  if (rest.length > 0) {
    const inner = object[name];
    return { ...object, [name]: edited(isJsonObject(inner) ? inner : {}, rest.join("."), value) };
  }
  const { [name]: _before, ...others } = object;
  return value === undefined ? others : { ...others, [name]: value };
}

/** How a list of a specification is changed by `--NAME-add` and `--NAME-rm`. */
export interface ListEdit {
  readonly path: string;
  /** What tells the members apart: one that is added takes the place of the one with the same key. */
  readonly keyOf: (member: JsonValue) => string;
  /** The keys that a text of `--NAME-rm` means; the text itself when not given. */
  readonly removes?: (text: string) => (member: JsonValue) => boolean;
  readonly sorted?: boolean;
}

/** Takes members out of a list, then adds others. A list that becomes empty is left out. */
export function editedList(
  spec: JsonObject,
  { path, keyOf, removes, sorted = false }: ListEdit,
  { add, remove }: { readonly add: readonly JsonValue[]; readonly remove: readonly string[] },
): JsonObject {
  if (add.length === 0 && remove.length === 0) return spec;
  const before = at(spec, path);
  const tests = remove.map((text) => removes?.(text) ?? ((member: JsonValue) => keyOf(member) === text));
  const left = (Array.isArray(before) ? (before as readonly JsonValue[]) : []).filter((member) => !tests.some((test) => test(member)));
  const byKey = new Map(left.map((member) => [keyOf(member), member]));
  for (const member of add) byKey.set(keyOf(member), member);
  const after = [...byKey];
  if (sorted) after.sort(([a], [b]) => (a < b ? -1 : 1));
  return edited(spec, path, after.length === 0 ? undefined : after.map(([, member]) => member));
}

/** The same for names with values, such as labels. */
export function editedPairs(
  spec: JsonObject,
  path: string,
  { add, remove }: { readonly add: Readonly<Record<string, string>>; readonly remove: readonly string[] },
): JsonObject {
  if (Object.keys(add).length === 0 && remove.length === 0) return spec;
  const before = at(spec, path);
  const left = Object.entries(isJsonObject(before) ? before : {}).filter(([name]) => !remove.includes(name));
  return edited(spec, path, { ...Object.fromEntries(left), ...add });
}
