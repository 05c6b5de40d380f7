/** A raw value from a configuration file. */
export type Setting = string | number | boolean | readonly Setting[] | Definition;
export interface Definition {
  readonly [key: string]: Setting;
}

export function isList(value: Setting | undefined): value is readonly Setting[] {
  return Array.isArray(value);
}

export function isTree(value: Setting | undefined): value is Definition {
  return typeof value === "object" && !Array.isArray(value);
}

/** Returns the value at a dotted key such as `ports.http`, or `undefined` if it is not set. */
export function getSetting(settings: Definition, path: string): Setting | undefined {
  let here: Setting | undefined = settings;
  for (const part of path.split(".")) {
    if (!isTree(here)) return undefined;
    here = Object.hasOwn(here, part) ? here[part] : undefined;
  }
  return here;
}

/** Builds a nested settings object from dotted keys and their values. */
export function buildSettingsTree(
  values: readonly (readonly [path: string, value: Setting])[],
): Definition {
  const tree: Record<string, Setting> = {};
  const inner = new Map<string, [string, Setting][]>();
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
