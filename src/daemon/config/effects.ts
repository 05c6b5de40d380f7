import { deepEqual } from "../../lib/util/deep-equal.ts";
import { getSetting, type SettingsTree } from "./settings.ts";
import type { SettingDefinition } from "./table/entry.ts";
import { ALL_SETTINGS } from "./table/index.ts";

/**
 * Returns the sorted keys that are set in `settings` and whose definition has the `wanted` effect.
 */
export function findConfigKeysByEffect(
  settings: SettingsTree,
  wanted: SettingDefinition["effect"],
): readonly string[] {
  return findKeys(
    ({ key, effect }) => effect === wanted && getSetting(settings, key) !== undefined,
  );
}

/** Returns the sorted keys that changed and require a restart to take effect. */
export function getKeysRequiringRestart(
  before: SettingsTree,
  after: SettingsTree,
): readonly string[] {
  return findKeys(
    ({ key, reloads = false }) =>
      !reloads && !deepEqual(getSetting(before, key), getSetting(after, key)),
  );
}

function findKeys(wanted: (entry: SettingDefinition) => boolean): readonly string[] {
  return ALL_SETTINGS.filter(wanted)
    .map(({ key }) => key)
    .sort();
}
