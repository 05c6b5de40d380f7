/**
 * The type of a configuration value. These types match Consul's, because their names appear in
 * error messages. \n`opaque` accepts any value unchanged. `map` accepts any keys, with values of a
 * single type. `object` accepts only known keys, which are evaluated lazily because the service
 * schema is recursive.
 */
export type SettingKind =
  | { readonly kind: "string" | "bool" | "int" | "uint" | "uint32" | "uint64" | "float" | "opaque" }
  /** An unsupported setting. The key is accepted only if its value is empty. */
  | { readonly kind: "unsupported" }
  | { readonly kind: "list"; readonly of: SettingKind }
  | { readonly kind: "map"; readonly of: SettingKind }
  | { readonly kind: "object"; readonly keys: () => ConfigObjectSchema };

/** The known keys of an object. `aliases` maps alternative spellings to canonical keys. */
export interface ConfigObjectSchema {
  readonly kinds: ReadonlyMap<string, SettingKind>;
  readonly aliases: ReadonlyMap<string, string>;
}

export const STRING_SETTING_KIND: SettingKind = { kind: "string" };
export const BOOL_SETTING_KIND: SettingKind = { kind: "bool" };
export const INT_SETTING_KIND: SettingKind = { kind: "int" };
export const UINT_SETTING_KIND: SettingKind = { kind: "uint" };
export const UINT32_SETTING_KIND: SettingKind = { kind: "uint32" };
export const UINT64_SETTING_KIND: SettingKind = { kind: "uint64" };
export const FLOAT_SETTING_KIND: SettingKind = { kind: "float" };
const OPAQUE_SETTING_KIND: SettingKind = { kind: "opaque" };
export const STRING_LIST_SETTING_KIND: SettingKind = { kind: "list", of: STRING_SETTING_KIND };
export const STRING_MAP_SETTING_KIND: SettingKind = { kind: "map", of: STRING_SETTING_KIND };
export const OPAQUE_MAP_SETTING_KIND: SettingKind = { kind: "map", of: OPAQUE_SETTING_KIND };

export function createListSettingKind(of: SettingKind): SettingKind {
  return { kind: "list", of };
}

export function createMapSettingKind(of: SettingKind): SettingKind {
  return { kind: "map", of };
}

export function createObjectSettingKind(
  createConfigObjectSchema: () => ConfigObjectSchema,
): SettingKind {
  return { kind: "object", keys: createConfigObjectSchema };
}

/**
 * Builds the schema of an object. `plain` maps each simple type to a space-separated list of the
 * keys that have that type. `others` maps each remaining key to its type.
 */
export function createConfigObjectSchema(
  plain: {
    readonly [K in
      | "string"
      | "bool"
      | "int"
      | "uint"
      | "uint32"
      | "uint64"
      | "float"
      | "strings"
      | "stringMap"
      | "unsupported"]?: string;
  },
  others: Readonly<Record<string, SettingKind>> = {},
  aliases: Readonly<Record<string, string>> = {},
): ConfigObjectSchema {
  const kinds = new Map<string, SettingKind>();
  const table: Readonly<Record<string, SettingKind>> = {
    string: STRING_SETTING_KIND,
    bool: BOOL_SETTING_KIND,
    int: INT_SETTING_KIND,
    uint: UINT_SETTING_KIND,
    uint32: UINT32_SETTING_KIND,
    uint64: UINT64_SETTING_KIND,
    float: FLOAT_SETTING_KIND,
    strings: STRING_LIST_SETTING_KIND,
    stringMap: STRING_MAP_SETTING_KIND,
    unsupported: { kind: "unsupported" },
  };
  for (const [name, text] of Object.entries(plain)) {
    const kind = table[name];
    if (kind !== undefined) for (const key of text.trim().split(/\s+/)) kinds.set(key, kind);
  }
  for (const [key, kind] of Object.entries(others)) kinds.set(key, kind);
  return { kinds, aliases: new Map(Object.entries(aliases)) };
}
