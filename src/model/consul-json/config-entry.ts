import { formatDuration } from "../../lib/util/duration.ts";
import { JsonDecodeError } from "../../lib/util/encoding/go-json.ts";
import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  quoteJson,
  writeJson,
} from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";
import type { ConfigEntryRow } from "../config-entries.ts";
import { decodeJson, goString, goStruct } from "./go-struct.ts";

/** Fields with user-defined contents. The keys inside these fields are not renamed. */
const OPAQUE_FIELDS = new Set(["Meta", "Config", "Arguments", "Add", "Set"]);
/** Fields that map user-defined keys to structs. The keys of these maps are not renamed. */
const KEYED_FIELDS = new Set(["Subsets", "Failover"]);
/** Kinds whose timeouts Consul's client can decode only from text, such as `"15s"`. */
const KINDS_WITH_TIMEOUTS = new Set(["service-resolver", "service-router"]);
const TIMEOUT_FIELDS = new Set(["ConnectTimeout", "RequestTimeout", "IdleTimeout"]);
const ACRONYMS = new Set([
  "ca",
  "http",
  "id",
  "ip",
  "json",
  "jwt",
  "sds",
  "sni",
  "tls",
  "ttl",
  "url",
]);

const header = goStruct(
  "structs.ConfigEntry",
  { Kind: goString, Name: goString, Namespace: goString, Partition: goString },
  { loose: true },
);
/**
 * Matches the names of fields that are not stored in `ConfigEntryRow.fields`, because they are
 * stored separately or assigned by the server.
 */
const HEADER_FIELD = /^(kind|name|namespace|partition|createindex|modifyindex|hash)$/i;

/**
 * Decodes a config entry and converts snake_case field names to the names that Consul's API uses.
 * Kind-specific fields are not validated. Throws `JsonDecodeError`.
 */
export function decodeConfigEntry(body: JsonValue): {
  readonly kind: string;
  readonly name: string;
  readonly fields: JsonObject;
} {
  const { Kind: kind, Name, Namespace, Partition } = decodeJson(header, body);
  if (!isJsonObject(body) || kind === "")
    throw new JsonDecodeError("Payload does not contain a kind/Kind key at the top level");
  for (const [field, value] of Object.entries({ Namespace, Partition })) {
    if (value !== "" && value !== "default")
      throw new JsonDecodeError(`${field} is not supported: it is a Consul Enterprise feature`);
  }
  const fields = Object.entries(body).filter(([field]) => !HEADER_FIELD.test(toApiName(field)));
  return {
    kind,
    name: Name === "" && kind === "mesh" ? "mesh" : Name,
    fields: renameFields(Object.fromEntries(fields)),
  };
}

export function writeConfigEntry({
  kind,
  name,
  fields,
  createIndex,
  modifyIndex,
}: ConfigEntryRow): string {
  const members = [
    `"Kind":${quoteJson(kind)}`,
    kind === "mesh" ? "" : `"Name":${quoteJson(name)}`,
    (KINDS_WITH_TIMEOUTS.has(kind) ? formatTimeouts(fields) : fields).slice(1, -1),
    `"CreateIndex":${createIndex},"ModifyIndex":${modifyIndex}`,
  ];
  return `{${members.filter((member) => member !== "").join(",")}}`;
}

/** Formats the timeouts that are stored in nanoseconds, as those of a Consul snapshot are. */
function formatTimeouts(fields: string): string {
  const visit = (value: JsonValue, name = ""): JsonValue => {
    const isInteger = typeof value === "bigint" || (typeof value === "number" && value % 1 === 0);
    if (isInteger && TIMEOUT_FIELDS.has(name)) return formatDuration(BigInt(value));
    if (isJsonArray(value)) return value.map((item) => visit(item));
    if (!isJsonObject(value) || OPAQUE_FIELDS.has(name)) return value;
    return mapValues(value, (member = null, field) => visit(member, field));
  };
  return writeJson(visit(parseJson(fields)));
}

function renameFields(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).map(([field, value = null]) => {
      const name = toApiName(field);
      if (OPAQUE_FIELDS.has(name)) return [name, value];
      if (!KEYED_FIELDS.has(name) || !isJsonObject(value)) return [name, renameNested(value)];
      const entries = Object.entries(value).map(([key, item = null]) => [key, renameNested(item)]);
      return [name, Object.fromEntries(entries)];
    }),
  );
}

function renameNested(value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map(renameNested);
  return isJsonObject(value) ? renameFields(value) : value;
}

/** Converts a name such as `external_sni` to `ExternalSNI`. */
function toApiName(field: string): string {
  return field
    .split("_")
    .map((word) =>
      ACRONYMS.has(word) ? word.toUpperCase() : word.charAt(0).toUpperCase() + word.slice(1),
    )
    .join("");
}
