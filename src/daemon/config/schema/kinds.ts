/**
 * The type of a configuration value. The types mirror Consul's because its error messages name
 * them. \n`opaque` is any value, kept as written. `object` allows only known keys, which are
 * supplied lazily because a service can contain a service. `map` allows any keys, with values of a
 * single type.
 */
export type SettingKind =
  | { readonly kind: "string" | "bool" | "int" | "uint" | "uint32" | "uint64" | "float" | "opaque" }
  | { readonly kind: "list"; readonly of: SettingKind }
  | { readonly kind: "map"; readonly of: SettingKind }
  | { readonly kind: "object"; readonly keys: () => KeySchema };

/** The known keys of an object. `aliases` maps alternative spellings to canonical keys. */
export interface KeySchema {
  readonly kinds: ReadonlyMap<string, SettingKind>;
  readonly aliases: ReadonlyMap<string, string>;
}

export const STRING: SettingKind = { kind: "string" };
export const BOOL: SettingKind = { kind: "bool" };
export const INT: SettingKind = { kind: "int" };
export const UINT: SettingKind = { kind: "uint" };
export const UINT32: SettingKind = { kind: "uint32" };
export const UINT64: SettingKind = { kind: "uint64" };
export const FLOAT: SettingKind = { kind: "float" };
export const OPAQUE: SettingKind = { kind: "opaque" };
export const STRINGS: SettingKind = { kind: "list", of: STRING };
export const STRING_MAP: SettingKind = { kind: "map", of: STRING };
export const OPAQUE_MAP: SettingKind = { kind: "map", of: OPAQUE };

export function listOf(of: SettingKind): SettingKind {
  return { kind: "list", of };
}

export function mapOf(of: SettingKind): SettingKind {
  return { kind: "map", of };
}

export function object(keys: () => KeySchema): SettingKind {
  return { kind: "object", keys };
}

/**
 * Builds an object's key set. `plain` lists space-separated key names by type, and `others` defines
 * keys individually.
 */
export function keys(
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
      | "stringMap"]?: string;
  },
  others: Readonly<Record<string, SettingKind>> = {},
  aliases: Readonly<Record<string, string>> = {},
): KeySchema {
  const kinds = new Map<string, SettingKind>();
  const table: Readonly<Record<string, SettingKind>> = {
    string: STRING,
    bool: BOOL,
    int: INT,
    uint: UINT,
    uint32: UINT32,
    uint64: UINT64,
    float: FLOAT,
    strings: STRINGS,
    stringMap: STRING_MAP,
  };
  for (const [name, text] of Object.entries(plain)) {
    const kind = table[name];
    if (kind !== undefined) for (const key of text.trim().split(/\s+/)) kinds.set(key, kind);
  }
  for (const [key, kind] of Object.entries(others)) kinds.set(key, kind);
  return { kinds, aliases: new Map(Object.entries(aliases)) };
}
