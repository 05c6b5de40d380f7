import { buildSettingsTree, type SettingsTree, type SettingValue } from "./settings.ts";
import { ALL_SETTINGS } from "./table/index.ts";

/**
 * Default values. Settings with a legacy name are omitted, so that a default does not override a
 * value set under that name.
 */
export const DEFAULT_SETTINGS: SettingsTree = buildDefaults("default");
/** Defaults for `-dev` mode. Files and flags override them. */
export const DEV_DEFAULT_SETTINGS: SettingsTree = buildDefaults("inDev");

function buildDefaults(which: "default" | "inDev"): SettingsTree {
  return buildSettingsTree(
    ALL_SETTINGS.flatMap((entry): [string, SettingValue][] => {
      const value = entry[which];
      return value === undefined || entry.formerly !== undefined ? [] : [[entry.key, value]];
    }),
  );
}
