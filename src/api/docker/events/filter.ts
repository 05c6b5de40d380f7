import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";

/** Of what an event can be about: a filter of such a name asks for an id or a name, or the beginning of one. */
const KINDS = ["container", "daemon", "image", "network", "node", "plugin", "secret", "config", "service", "volume"];

/** Whether an event of the cluster is one of those that `filters` of `GET /events` asks for. Names that nobody knows ask for nothing, as in Docker. */
export function isWanted(event: JsonObject, filters: JsonValue): boolean {
  const wanted = (name: string): readonly string[] => textsOf(isJsonObject(filters) ? filters[name] : undefined);
  const among = (name: string, value: unknown): boolean => wanted(name).length === 0 || wanted(name).includes(String(value));
  const { Type, Action, scope, Actor } = event;
  const { ID, Attributes } = Actor as { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  const begins = (name: string): boolean =>
    wanted(name).length === 0 || wanted(name).some((text) => ID.startsWith(text) || (Attributes["name"] ?? "").startsWith(text));
  return (
    among("type", Type) &&
    among("event", Action) &&
    among("scope", scope) &&
    KINDS.every(begins) &&
    wanted("label").every((label) => hasLabel(Attributes, label))
  );
}

function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const at = wanted.indexOf("=");
  return at === -1 ? labels[wanted] !== undefined : labels[wanted.slice(0, at)] === wanted.slice(at + 1);
}

/** `["a"]`, or the older `{"a":true}`. */
function textsOf(value: JsonValue | undefined): readonly string[] {
  if (isJsonArray(value)) return value.map(String);
  return isJsonObject(value) ? Object.keys(value) : [];
}
