// Describes the settings on which all servers must agree, in a form that reveals no secret.

import { createHash } from "node:crypto";
import type { ComparedSetting } from "../../model/index.ts";
import { ConfigReader } from "./reader.ts";
import type { RuntimeConfig } from "./runtime.ts";
import type { SettingDefinition } from "./table/entry.ts";
import { ALL_SETTINGS } from "./table/index.ts";

type Value = boolean | number | string;

export interface ComparedSettingSources {
  /** The configuration with which the server has started. */
  readonly started: RuntimeConfig;
  /** The configuration that it has read last. Only its reloadable settings are in effect. */
  readonly reloaded: RuntimeConfig;
  readonly hasGossipKey: boolean;
}

/** The values that also depend on other keys, or of which only the presence counts. */
const EFFECTIVE_VALUES: Readonly<
  Record<string, (config: RuntimeConfig, sources: ComparedSettingSources) => Value>
> = {
  "acl.enabled": ({ access }) => access.enabled,
  primary_datacenter: ({ primaryDatacenter, datacenter }) => primaryDatacenter || datacenter,
  // A saved keyring takes precedence over `encrypt`.
  encrypt: (_config, { hasGossipKey }) => hasGossipKey,
  data_key_file: ({ dataKeyFile }) => dataKeyFile !== "",
  verify_incoming_rpc: ({ tls }) => tls.verifyIncoming,
  verify_incoming_https: ({ tls }) => tls.https.verifyIncoming,
  verify_outgoing: ({ tls }) => tls.verifyOutgoing,
  verify_server_hostname: ({ tls }) => tls.verifyServerHostname,
  tls_min_version: ({ tls }) => tls.minVersion.replace("TLSv", "tls").replace(".", ""),
};

/** Returns the values in effect of the settings that the table marks as `compared`. */
export function listComparedSettings(sources: ComparedSettingSources): readonly ComparedSetting[] {
  const entries = ALL_SETTINGS.filter(({ compared }) => compared !== undefined);
  const values = new Map(entries.map((entry) => [entry.key, readValue(entry, sources)]));
  return entries
    .filter(({ comparedWith }) => comparedWith === undefined || values.get(comparedWith) === true)
    .map(({ key, type, compared, reloads, strictValue = true }) => {
      const value = values.get(key);
      const isPresence = typeof value === "boolean" && type === "text";
      const presence = value ? "set" : "unset";
      return {
        key,
        value: isPresence ? presence : String(value),
        ...(compared === "access" && { access: value === strictValue ? "strict" : "lax" }),
        ...(reloads && { reloads }),
      };
    });
}

function readValue(entry: SettingDefinition, sources: ComparedSettingSources): Value {
  const config = entry.reloads ? sources.reloaded : sources.started;
  const effective = EFFECTIVE_VALUES[entry.key]?.(config, sources);
  if (effective !== undefined) return effective;
  const value = entry.read(new ConfigReader(config.merged));
  if (entry.secret) return value !== "";
  if (typeof value === "boolean" || typeof value === "number") return value;
  // A text with a default is one of a few words. Any other may hold names or credentials.
  return typeof value === "string" && entry.default !== undefined ? value : digestValue(value);
}

/** Returns a checksum of a text, a list or a map. The order of the items does not matter. */
function digestValue(value: unknown): string {
  const isMap = typeof value === "object" && value !== null && !Array.isArray(value);
  const items = isMap ? Object.entries(value) : [value].flat().filter((item) => item !== "");
  if (items.length === 0) return "unset";
  const lines = new Set(items.map((item) => JSON.stringify(item)).sort());
  const digest = createHash("sha256").update([...lines].join("\n"));
  return `checksum ${digest.digest("hex").slice(0, 6)}`;
}
