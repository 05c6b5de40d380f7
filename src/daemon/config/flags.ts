import { ConfigError } from "./decode.ts";
import type { SettingKind } from "./schema/kinds.ts";
import { buildSettingsTree, type SettingsTree, type SettingValue } from "./settings.ts";
import type { SettingDefinition } from "./table/entry.ts";
import { ALL_SETTINGS } from "./table/index.ts";

/** The value type of an `agent` flag. `pairs` is a repeatable `key:value` flag. */
type AgentFlagKind = "string" | "bool" | "int" | "strings" | "pairs";

export interface AgentFlag {
  readonly name: string;
  readonly kind: AgentFlagKind;
  /**
   * The configuration key that the flag sets. Empty for flags such as `-config-file`, which specify
   * where to load the configuration from.
   */
  readonly key: string;
  readonly help: string;
}

/** Flags that specify where to load the configuration from, such as `-config-file`. */
const SOURCES: readonly AgentFlag[] = [
  flag(
    "config-dir",
    "strings",
    "Directory of .json and .hcl configuration files, which are loaded in alphabetical order. Can be specified multiple times.",
  ),
  flag(
    "config-file",
    "strings",
    "Path to a .json or .hcl configuration file. Can be specified multiple times.",
  ),
  flag(
    "config-format",
    "string",
    "Parses all configuration files as 'json' or 'hcl', regardless of their extension.",
  ),
  flag("dev", "bool", "Starts a development server that keeps all state in memory."),
  flag("hcl", "strings", "HCL configuration fragment. Can be specified multiple times."),
];

function flag(name: string, kind: AgentFlagKind, help: string): AgentFlag {
  return { name, kind, key: "", help };
}

/** All flags of `consul agent` 1.8.7. */
export const AGENT_FLAGS: readonly AgentFlag[] = [
  ...SOURCES,
  ...buildFlags(ALL_SETTINGS.filter(({ own, later }) => !(own || later))),
].sort((a, b) => (a.name < b.name ? -1 : 1));

/** Flags that are specific to Kvorum, or that Consul added after 1.8.7. */
export const KVORUM_AGENT_FLAGS: readonly AgentFlag[] = buildFlags(
  ALL_SETTINGS.filter(({ own, later }) => own || later),
);

function buildFlags(settings: readonly SettingDefinition[]): readonly AgentFlag[] {
  return settings.flatMap(({ flag: name, key, description: about, kind }) => {
    if (name === undefined) return [];
    const how = flagKind(kind);
    return [
      {
        name,
        kind: how,
        key,
        help:
          how === "strings" || how === "pairs"
            ? `${about} Can be specified multiple times.`
            : about,
      },
    ];
  });
}

function flagKind({ kind }: SettingKind): AgentFlagKind {
  if (kind === "list") return "strings";
  if (kind === "map") return "pairs";
  return kind === "string" || kind === "bool" ? kind : "int";
}

/** Parsed command-line flags: strings, numbers, booleans, and lists for repeated flags. */
export type FlagValues = ReadonlyMap<string, string | number | boolean | readonly string[]>;

/**
 * Converts `agent` flags to a configuration source. Throws `ConfigError` if `-node-meta` is not a
 * key-value pair.
 */
export function convertFlagsToSettings(values: FlagValues): SettingsTree {
  const entries: [string, SettingValue][] = [];
  for (const { name, key, kind } of [...AGENT_FLAGS, ...KVORUM_AGENT_FLAGS]) {
    const value = values.get(name);
    if (value === undefined || key === "") continue;
    entries.push([key, kind === "pairs" ? parsePairs(value) : value]);
  }
  return buildSettingsTree(entries);
}

function parsePairs(value: string | number | boolean | readonly string[]): SettingValue {
  if (typeof value !== "object")
    throw new ConfigError(`-node-meta takes key:value, not "${String(value)}"`);
  return Object.fromEntries(
    value.map((text) => {
      const colon = text.indexOf(":");
      return colon < 0 ? [text, ""] : [text.slice(0, colon), text.slice(colon + 1)];
    }),
  );
}
