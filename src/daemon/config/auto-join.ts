// Separates the auto-join entries of the join settings from their addresses.
import type { JoinLookup } from "./join-lookup.ts";
import { isSettingList, type SettingsTree, type SettingValue } from "./settings.ts";

const START_KEYS = ["start_join", "start_join_wan"];
const JOIN_KEYS = [...START_KEYS, "retry_join", "retry_join_wan"];

export interface AutoJoin {
  readonly lan: readonly JoinLookup[];
  readonly wan: readonly JoinLookup[];
  readonly warnings: readonly string[];
}

/**
 * Parses the auto-join entries of the agent's own files and flags. An unusable entry is ignored
 * with a warning, so that the agent still starts and joins its other addresses.
 */
export async function readAutoJoin(sources: readonly SettingsTree[]): Promise<AutoJoin> {
  const lan: JoinLookup[] = [];
  const wan: JoinLookup[] = [];
  const warnings: string[] = [];
  for (const key of JOIN_KEYS) {
    for (const entry of sources.flatMap((source) => listEntries(source, key)).filter(isLookup)) {
      const { parseJoinLookup } = await import("./join-lookup.ts");
      const parsed = START_KEYS.includes(key)
        ? `auto-join works only in ${key.replace("start", "retry")}, and the entry is ignored`
        : parseJoinLookup(entry);
      if (typeof parsed === "string") warnings.push(`${key}: ${parsed}`);
      else (key === "retry_join" ? lan : wan).push(parsed);
    }
  }
  return { lan, wan, warnings };
}

/** Returns the settings with only addresses in their join lists. */
export function removeLookups(settings: SettingsTree): SettingsTree {
  const lists = JOIN_KEYS.filter((key) => isSettingList(settings[key])).map((key) => [
    key,
    listEntries(settings, key).filter((entry) => !isLookup(entry)),
  ]);
  return { ...settings, ...Object.fromEntries(lists) };
}

/** Adds the accepted entries to the settings again, so that a reload notices their changes. */
export function restoreLookups(settings: SettingsTree, { lan, wan }: AutoJoin): SettingsTree {
  const lists = Object.entries({ retry_join: lan, retry_join_wan: wan })
    .filter(([, lookups]) => lookups.length > 0)
    .map(([key, lookups]) => [
      key,
      [...listEntries(settings, key), ...lookups.map(({ entry }) => entry)],
    ]);
  return { ...settings, ...Object.fromEntries(lists) };
}

function listEntries(settings: SettingsTree, key: string): readonly SettingValue[] {
  const entries = settings[key];
  return isSettingList(entries) ? entries : [];
}

function isLookup(entry: SettingValue): entry is string {
  return typeof entry === "string" && /^\s*exec=|(?:^|\s)"?provider"?\s*=/.test(entry);
}
