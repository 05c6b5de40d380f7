import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";

/**
 * Object types that can be used as filter names. Such a filter matches a prefix of the object's ID
 * or name.
 */
const KINDS = [
  "container",
  "daemon",
  "image",
  "network",
  "node",
  "plugin",
  "secret",
  "config",
  "service",
  "volume",
];

/**
 * Returns whether a cluster event matches the `filters` of `GET /events`. As in Docker, unknown
 * filter names are ignored.
 */
export function matchesEventFilters(event: JsonObject, filters: JsonValue): boolean {
  const wanted = (name: string): readonly string[] =>
    getFilterValues(isJsonObject(filters) ? filters[name] : undefined);
  const matchesValue = (name: string, value: unknown): boolean =>
    wanted(name).length === 0 || wanted(name).includes(String(value));
  const { Type, Action, scope, Actor } = event;
  const { ID, Attributes } = Actor as {
    readonly ID: string;
    readonly Attributes: Readonly<Record<string, string>>;
  };
  const matchesPrefix = (name: string): boolean =>
    wanted(name).length === 0 ||
    wanted(name).some((text) => ID.startsWith(text) || (Attributes["name"] ?? "").startsWith(text));
  return (
    matchesValue("type", Type) &&
    matchesValue("event", Action) &&
    matchesValue("scope", scope) &&
    KINDS.every(matchesPrefix) &&
    wanted("label").every((label) => hasLabel(Attributes, label))
  );
}

function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const at = wanted.indexOf("=");
  return at === -1
    ? labels[wanted] !== undefined
    : labels[wanted.slice(0, at)] === wanted.slice(at + 1);
}

/** Returns a filter's values, from either `["a"]` or the older `{"a":true}` format. */
function getFilterValues(value: JsonValue | undefined): readonly string[] {
  if (isJsonArray(value)) return value.map(String);
  return isJsonObject(value) ? Object.keys(value) : [];
}
