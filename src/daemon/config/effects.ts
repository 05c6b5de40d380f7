import { deepEqual } from "../../lib/util/deep-equal.ts";
import { type Definition, getSetting } from "./settings.ts";
import type { SettingEntry } from "./table/entry.ts";
import { SETTINGS } from "./table/index.ts";

/** Returns the sorted keys that are set and have the given effect. */
export function keysWithEffect(
  settings: Definition,
  wanted: SettingEntry["effect"],
): readonly string[] {
  return findKeys(
    ({ key, effect }) => effect === wanted && getSetting(settings, key) !== undefined,
  );
}

/** Returns the sorted keys that changed and require a restart to take effect. */
export function getKeysRequiringRestart(before: Definition, after: Definition): readonly string[] {
  return findKeys(
    ({ key, reloads = false }) =>
      !reloads && !deepEqual(getSetting(before, key), getSetting(after, key)),
  );
}

function findKeys(wanted: (entry: SettingEntry) => boolean): readonly string[] {
  return SETTINGS.filter(wanted)
    .map(({ key }) => key)
    .sort();
}
