import { deepEqual } from "../../lib/util/deep-equal.ts";
import { type Definition, settingAt } from "./settings.ts";
import type { SettingEntry } from "./table/entry.ts";
import { SETTINGS } from "./table/index.ts";

/** The keys that were set and have this effect, sorted. */
export function keysWithEffect(settings: Definition, wanted: SettingEntry["effect"]): readonly string[] {
  return keysOf(({ key, effect }) => effect === wanted && settingAt(settings, key) !== undefined);
}

/** The keys that differ and count only from the next start on, sorted. */
export function restartNeeded(before: Definition, after: Definition): readonly string[] {
  return keysOf(({ key, reloads = false }) => !reloads && !deepEqual(settingAt(before, key), settingAt(after, key)));
}

function keysOf(wanted: (entry: SettingEntry) => boolean): readonly string[] {
  return SETTINGS.filter(wanted)
    .map(({ key }) => key)
    .sort();
}
