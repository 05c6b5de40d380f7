import { getNestedField } from "../../lib/util/objects.ts";

/** A raw value from a configuration file. */
export type SettingValue = string | number | boolean | readonly SettingValue[] | SettingsTree;
export interface SettingsTree {
  readonly [key: string]: SettingValue;
}

export function isSettingList(value: SettingValue | undefined): value is readonly SettingValue[] {
  return Array.isArray(value);
}

export function isSettingsTree(value: SettingValue | undefined): value is SettingsTree {
  return typeof value === "object" && !Array.isArray(value);
}

/** Returns the value at a dotted key such as `ports.http`, or `undefined` if it is not set. */
export function getSetting(settings: SettingsTree, path: string): SettingValue | undefined {
  return getNestedField(settings, path) as SettingValue | undefined;
}

/** Builds a nested settings object from dotted keys and their values. */
export function buildSettingsTree(
  values: readonly (readonly [path: string, value: SettingValue])[],
): SettingsTree {
  const tree: Record<string, SettingValue> = {};
  const inner = new Map<string, [string, SettingValue][]>();
  for (const [path, value] of values) {
    const dot = path.indexOf(".");
    if (dot < 0) tree[path] = value;
    else
      inner.set(path.slice(0, dot), [
        ...(inner.get(path.slice(0, dot)) ?? []),
        [path.slice(dot + 1), value],
      ]);
  }
  for (const [name, section] of inner) tree[name] = buildSettingsTree(section);
  return tree;
}

/** Returns the string values of a section, or none if the value is not a section. */
export function toStringMap(value: SettingValue | undefined): Readonly<Record<string, string>> {
  return isSettingsTree(value)
    ? Object.fromEntries(
        Object.entries(value).filter(
          (pair): pair is [string, string] => typeof pair[1] === "string",
        ),
      )
    : {};
}
