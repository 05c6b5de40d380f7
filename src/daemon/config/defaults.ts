import { buildSettingsTree, type SettingsTree, type SettingValue } from "./settings.ts";
import { ALL_SETTINGS } from "./table/index.ts";

/**
 * The default values of settings. Settings that also have a legacy key are omitted, because their
 * default would override a value set under the legacy key.
 */
export const DEFAULT_SETTINGS: SettingsTree = buildDefaults("default");
/** Defaults for `-dev` mode. Files and flags override them. */
export const DEV_DEFAULT_SETTINGS: SettingsTree = buildDefaults("inDev");

function buildDefaults(which: "default" | "inDev"): SettingsTree {
  return buildSettingsTree(
    ALL_SETTINGS.flatMap((entry): [string, SettingValue][] => {
      const value = entry[which];
      return value === undefined || entry.legacyKey !== undefined ? [] : [[entry.key, value]];
    }),
  );
}
