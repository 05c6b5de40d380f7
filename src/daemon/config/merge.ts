import { isSettingList, isSettingsTree, type SettingsTree, type SettingValue } from "./settings.ts";

/** A configuration source: its name for error messages, and its validated settings. */
export interface ConfigSource {
  readonly name: string;
  readonly settings: SettingsTree;
}

/**
 * Keys whose values are replaced instead of merged. For example, merging two `check` objects would
 * produce a check that neither source defined.
 */
const REPLACED_KEYS: ReadonlySet<string> = new Set(["check", "service", "ca_config", "soa"]);

/**
 * Merges sources as Consul does. Later scalars replace earlier ones, objects are merged by key, and
 * lists are concatenated.
 */
export function mergeSettings(sources: readonly SettingsTree[]): SettingsTree {
  return sources.reduce<SettingsTree>((merged, next) => mergeTwo(merged, next), {});
}

function mergeTwo(before: SettingsTree, after: SettingsTree): SettingsTree {
  const out = new Map<string, SettingValue>(Object.entries(before));
  for (const [key, value] of Object.entries(after))
    out.set(key, REPLACED_KEYS.has(key) ? value : mergeSetting(out.get(key), value));
  return Object.fromEntries(out);
}

function mergeSetting(before: SettingValue | undefined, after: SettingValue): SettingValue {
  if (isSettingList(before) && isSettingList(after)) return [...before, ...after];
  return before !== undefined && isSettingsTree(before) && isSettingsTree(after)
    ? mergeTwo(before, after)
    : after;
}
