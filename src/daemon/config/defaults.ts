import { type Definition, type Setting, settingsTree } from "./settings.ts";
import { SETTINGS } from "./table/index.ts";

/** What holds when nothing is said, but for settings with an older name, which may say it. */
export const DEFAULTS: Definition = treeOf("default");
/** What `-dev` says before files and flags speak. */
export const DEV_DEFAULTS: Definition = treeOf("inDev");

function treeOf(which: "default" | "inDev"): Definition {
  return settingsTree(
    SETTINGS.flatMap((entry): [string, Setting][] => {
      const value = entry[which];
      return value === undefined || entry.formerly !== undefined ? [] : [[entry.key, value]];
    }),
  );
}
