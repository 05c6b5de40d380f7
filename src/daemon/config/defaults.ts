import { buildSettingsTree, type Definition, type Setting } from "./settings.ts";
import { SETTINGS } from "./table/index.ts";

/**
 * Default values. Settings with a legacy name are omitted, so that a default does not override a
 * value set under that name.
 */
export const DEFAULTS: Definition = buildDefaults("default");
/** Defaults for `-dev` mode. Files and flags override them. */
export const DEV_DEFAULTS: Definition = buildDefaults("inDev");

function buildDefaults(which: "default" | "inDev"): Definition {
  return buildSettingsTree(
    SETTINGS.flatMap((entry): [string, Setting][] => {
      const value = entry[which];
      return value === undefined || entry.formerly !== undefined ? [] : [[entry.key, value]];
    }),
  );
}
