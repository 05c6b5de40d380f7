import { ALL_SETTINGS } from "../table/index.ts";
import { type ConfigObjectSchema, createObjectSettingKind, type SettingKind } from "./kinds.ts";

interface Section extends Map<string, SettingKind | Section> {}

/** Every key that a configuration file may have. */
export const ROOT_CONFIG_SCHEMA: ConfigObjectSchema = buildKeySchema(buildSections());

function buildSections(): Section {
  const root: Section = new Map();
  for (const { key, kind } of ALL_SETTINGS) {
    const path = key.split(".");
    const name = path.pop() ?? "";
    let section = root;
    for (const part of path) {
      const inner = section.get(part) ?? new Map<string, SettingKind | Section>();
      section.set(part, inner);
      // The cast is safe, because no key is both a setting and a section.
      section = inner as Section;
    }
    section.set(name, kind);
  }
  return root;
}

function buildKeySchema(section: Section): ConfigObjectSchema {
  const kinds = new Map(
    [...section].map(([name, kind]): [string, SettingKind] => {
      if (!(kind instanceof Map)) return [name, kind];
      const inner = buildKeySchema(kind);
      return [name, createObjectSettingKind(() => inner)];
    }),
  );
  return { kinds, aliases: new Map() };
}
