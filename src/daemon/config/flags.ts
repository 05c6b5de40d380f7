import { ConfigError } from "./decode.ts";
import type { Kind } from "./schema/kinds.ts";
import { type Definition, type Setting, settingsTree } from "./settings.ts";
import type { SettingEntry } from "./table/entry.ts";
import { SETTINGS } from "./table/index.ts";

/** How a flag of `agent` is read; `pairs` are `key:value` texts that may be given several times. */
export type AgentFlagKind = "string" | "bool" | "int" | "strings" | "pairs";

export interface AgentFlag {
  readonly name: string;
  readonly kind: AgentFlagKind;
  /** The configuration key that it sets; empty for flags that say where the configuration is. */
  readonly key: string;
  readonly help: string;
}

/** Flags that say where the configuration is, and set nothing. */
const SOURCES: readonly AgentFlag[] = [
  flag("config-dir", "strings", "Folder with configuration files, .json and .hcl, read in the order of their names. May be given several times."),
  flag("config-file", "strings", "Configuration file, .json or .hcl. May be given several times."),
  flag("config-format", "string", "Reads all configuration files as 'json' or 'hcl', whatever their ending."),
  flag("dev", "bool", "Starts a server for trying things out, which keeps everything in memory."),
  flag("hcl", "strings", "Configuration as HCL text. May be given several times."),
];

function flag(name: string, kind: AgentFlagKind, help: string): AgentFlag {
  return { name, kind, key: "", help };
}

/** The flags of `consul agent` 1.8.7, all of them. */
export const AGENT_FLAGS: readonly AgentFlag[] = [...SOURCES, ...flagsOf(SETTINGS.filter(({ own = false }) => !own))].sort((a, b) =>
  a.name < b.name ? -1 : 1,
);

/** Flags of our own. */
export const OWN_FLAGS: readonly AgentFlag[] = flagsOf(SETTINGS.filter(({ own = false }) => own));

function flagsOf(settings: readonly SettingEntry[]): readonly AgentFlag[] {
  return settings.flatMap(({ flag: name, key, about, kind }) => {
    if (name === undefined) return [];
    const how = flagKind(kind);
    return [{ name, kind: how, key, help: how === "strings" || how === "pairs" ? `${about} May be given several times.` : about }];
  });
}

function flagKind({ kind }: Kind): AgentFlagKind {
  if (kind === "list") return "strings";
  if (kind === "map") return "pairs";
  return kind === "string" || kind === "bool" ? kind : "int";
}

/** What the flags of one command line said: strings, numbers, switches and, for repeated ones, lists. */
export type FlagValues = ReadonlyMap<string, string | number | boolean | readonly string[]>;

/** The flags of `agent` as a source of settings. Throws `ConfigError` for a `-node-meta` that is no pair. */
export function settingsOfFlags(values: FlagValues): Definition {
  const given: [string, Setting][] = [];
  for (const { name, key, kind } of [...AGENT_FLAGS, ...OWN_FLAGS]) {
    const value = values.get(name);
    if (value === undefined || key === "") continue;
    given.push([key, kind === "pairs" ? pairs(value) : value]);
  }
  return settingsTree(given);
}

function pairs(value: string | number | boolean | readonly string[]): Setting {
  if (typeof value !== "object") throw new ConfigError(`-node-meta takes key:value, not "${String(value)}"`);
  return Object.fromEntries(
    value.map((text) => {
      const colon = text.indexOf(":");
      return colon < 0 ? [text, ""] : [text.slice(0, colon), text.slice(colon + 1)];
    }),
  );
}
