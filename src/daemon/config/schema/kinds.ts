/**
 * The type of a configuration value. The types mirror Consul's because its error messages name
 * them.
 *
 * `opaque` is any value, kept as written. `object` allows only known keys, which are supplied
 * lazily because a service can contain a service. `map` allows any keys, with values of a single
 * type.
 */
export type SettingKind =
  | { readonly kind: "string" | "bool" | "int" | "uint" | "uint32" | "uint64" | "float" | "opaque" }
  /** An unsupported setting. The key is accepted only if its value is empty. */
  | { readonly kind: "unsupported" }
  | { readonly kind: "list"; readonly of: SettingKind }
  | { readonly kind: "map"; readonly of: SettingKind }
  | { readonly kind: "object"; readonly keys: () => KeySchema };

/** The known keys of an object. `aliases` maps alternative spellings to canonical keys. */
export interface KeySchema {
  readonly kinds: ReadonlyMap<string, SettingKind>;
  readonly aliases: ReadonlyMap<string, string>;
}

export const STRING_KIND: SettingKind = { kind: "string" };
export const BOOL_KIND: SettingKind = { kind: "bool" };
export const INT_KIND: SettingKind = { kind: "int" };
export const UINT_KIND: SettingKind = { kind: "uint" };
export const UINT32_KIND: SettingKind = { kind: "uint32" };
export const UINT64_KIND: SettingKind = { kind: "uint64" };
export const FLOAT_KIND: SettingKind = { kind: "float" };
export const OPAQUE_KIND: SettingKind = { kind: "opaque" };
export const STRING_LIST_KIND: SettingKind = { kind: "list", of: STRING_KIND };
export const STRING_MAP_KIND: SettingKind = { kind: "map", of: STRING_KIND };
export const OPAQUE_MAP_KIND: SettingKind = { kind: "map", of: OPAQUE_KIND };

export function listKind(of: SettingKind): SettingKind {
  return { kind: "list", of };
}

export function mapKind(of: SettingKind): SettingKind {
  return { kind: "map", of };
}

export function objectKind(createKeySchema: () => KeySchema): SettingKind {
  return { kind: "object", keys: createKeySchema };
}

/**
 * Builds an object's key set. `plain` lists space-separated key names by type, and `others` defines
 * keys individually.
 */
export function createKeySchema(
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
): KeySchema {
  const kinds = new Map<string, SettingKind>();
  const table: Readonly<Record<string, SettingKind>> = {
    string: STRING_KIND,
    bool: BOOL_KIND,
    int: INT_KIND,
    uint: UINT_KIND,
    uint32: UINT32_KIND,
    uint64: UINT64_KIND,
    float: FLOAT_KIND,
    strings: STRING_LIST_KIND,
    stringMap: STRING_MAP_KIND,
    unsupported: { kind: "unsupported" },
  };
  for (const [name, text] of Object.entries(plain)) {
    const kind = table[name];
    if (kind !== undefined) for (const key of text.trim().split(/\s+/)) kinds.set(key, kind);
  }
  for (const [key, kind] of Object.entries(others)) kinds.set(key, kind);
  return { kinds, aliases: new Map(Object.entries(aliases)) };
}
