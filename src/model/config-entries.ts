import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../lib/util/json.ts";
import type { ObjectRow, RowInput } from "./changes.ts";

/**
 * A config entry, which Consul uses to configure its service mesh. Kvorum stores config entries so
 * that provisioning tools keep working, but does not act on them. `id` is `KIND/NAME`.
 */
export interface ConfigEntryRow extends ObjectRow {
  readonly kind: string;
  readonly name: string;
  /** A JSON object with the fields other than `Kind`, `Name` and the indexes. */
  readonly fields: string;
}
export type ConfigEntryInput = Omit<RowInput<ConfigEntryRow>, "id">;
export interface ConfigEntryRows {
  readonly configEntries: ConfigEntryRow;
}

/**
 * The permissions needed to read and write one kind of config entry. The value `service` means that
 * the caller needs access to the service that has the same name as the entry.
 */
export interface ConfigEntryKind {
  readonly read: "anyone" | "service" | "mesh";
  readonly write: "service" | "mesh";
  /** The only valid name, for kinds that have a single entry. */
  readonly onlyName?: string;
  /**
   * Set if the purpose of this kind is to restrict access. Kvorum cannot enforce such a
   * restriction, so it rejects entries of this kind.
   */
  readonly restrictsAccess?: true;
}

const PER_SERVICE: ConfigEntryKind = { read: "service", write: "service" };
const GATEWAY: ConfigEntryKind = { read: "service", write: "mesh" };
const MESH: ConfigEntryKind = { read: "mesh", write: "mesh" };

export const CONFIG_ENTRY_KINDS: ReadonlyMap<string, ConfigEntryKind> = new Map(
  Object.entries<ConfigEntryKind>({
    "api-gateway": GATEWAY,
    "control-plane-request-limit": { ...MESH, restrictsAccess: true },
    "exported-services": MESH,
    "file-system-certificate": MESH,
    "http-route": MESH,
    "ingress-gateway": GATEWAY,
    "inline-certificate": MESH,
    "jwt-provider": { ...MESH, restrictsAccess: true },
    mesh: { read: "anyone", write: "mesh", onlyName: "mesh" },
    "proxy-defaults": { read: "anyone", write: "mesh", onlyName: "global" },
    "sameness-group": MESH,
    "service-defaults": PER_SERVICE,
    "service-intentions": { ...PER_SERVICE, restrictsAccess: true },
    "service-resolver": PER_SERVICE,
    "service-router": PER_SERVICE,
    "service-splitter": PER_SERVICE,
    "tcp-route": MESH,
    "terminating-gateway": GATEWAY,
  }),
);

export const getConfigEntryId = (kind: string, name: string): string => `${kind}/${name}`;

/** Builds an entry from its fields, which must use the names of Consul's API. */
export function buildConfigEntry(
  kind: string,
  name: string,
  fields: JsonObject,
): RowInput<ConfigEntryRow> {
  return { id: getConfigEntryId(kind, name), kind, name, fields: writeJson(fields) };
}

/** Returns the reason why an entry cannot be stored, or `undefined` if it can. */
export function validateConfigEntry(
  kind: string,
  name: string,
  fields: JsonObject,
): string | undefined {
  const definition = CONFIG_ENTRY_KINDS.get(kind);
  if (definition === undefined) return `invalid config entry kind: ${kind}`;
  const restriction = definition.restrictsAccess ? kind : findRestriction(fields);
  if (restriction !== undefined)
    return `${restriction} is not supported: Kvorum has no service mesh and would not enforce this restriction`;
  if (name === "") return "Name is required";
  const { onlyName = name } = definition;
  return name === onlyName
    ? undefined
    : `invalid name (${JSON.stringify(name)}), only "${onlyName}" is supported`;
}

/**
 * Predicates that report whether a field's value restricts access, keyed by lowercase field name.
 */
const RESTRICTIONS = new Map<string, (value: JsonValue) => boolean>([
  ["jwt", isSet],
  ["ratelimits", isSet],
  ["meshdestinationsonly", isSet],
  ["mutualtlsmode", (value) => value === "strict"],
  ["envoyextensions", (value) => writeJson(value).includes("builtin/ext-authz")],
]);

/** Returns the name of the first field, at any depth, that restricts access. */
function findRestriction(value: JsonValue): string | undefined {
  if (!isJsonObject(value) && !isJsonArray(value)) return undefined;
  for (const [name, member = null] of Object.entries(value)) {
    const folded = name.toLowerCase();
    if (folded === "meta") continue;
    const found = RESTRICTIONS.get(folded)?.(member) === true ? name : findRestriction(member);
    if (found !== undefined) return found;
  }
  return undefined;
}

function isSet(value: JsonValue | undefined): boolean {
  return isJsonObject(value) || isJsonArray(value)
    ? Object.values(value).some(isSet)
    : Boolean(value);
}
