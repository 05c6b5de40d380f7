import { durationToMs, formatDurationMs, parseDuration } from "../../../lib/util/duration.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { mapValues } from "../../../lib/util/objects.ts";
import type { ConfigReader } from "../reader.ts";
import {
  BOOL_SETTING_KIND,
  type ConfigObjectSchema,
  createListSettingKind,
  createMapSettingKind,
  createObjectSettingKind,
  FLOAT_SETTING_KIND,
  INT_SETTING_KIND,
  OPAQUE_MAP_SETTING_KIND,
  type SettingKind,
  STRING_LIST_SETTING_KIND,
  STRING_MAP_SETTING_KIND,
  STRING_SETTING_KIND,
  UINT_SETTING_KIND,
  UINT32_SETTING_KIND,
  UINT64_SETTING_KIND,
} from "../schema/kinds.ts";
import type { SettingsTree, SettingValue } from "../settings.ts";

/** Optional attributes of a setting. `W` is the type of its value in a configuration file. */
export interface SettingOptions<W extends SettingValue> {
  readonly default?: W;
  /** The default in `-dev` mode, if it differs. */
  readonly inDev?: W;
  /**
   * The value to use when the setting is 0 or unset. `agent/self` still reports 0, as Consul does.
   */
  readonly zero?: W;
  readonly unit?: "bytes" | "seconds";
  /** Name of the `kvorum agent` flag for this setting, without leading dashes. */
  readonly flag?: string;
  /** Marks a setting that is specific to Kvorum. */
  readonly own?: true;
  /** Marks a setting that Consul added after 1.8.7. */
  readonly later?: true;
  /** A legacy key, used if the current key is not set. */
  readonly legacyKey?: string;
  /** Whether a change takes effect on reload, without a restart. */
  readonly reloads?: true;
  /**
   * The setting's field name in `agent/self`, where dots denote nested objects. A setting without
   * this option appears there only if `debug-config.ts` adds it explicitly.
   */
  readonly shown?: string;
  /** Redacts the value in `agent/self`. */
  readonly secret?: true;
  /**
   * Marks an ignored setting: `none` if it is unused, or `enterprise` if it belongs to Consul
   * Enterprise. Both cause a warning at startup.
   */
  readonly effect?: "none" | "enterprise";
  /**
   * Makes `status` report servers on which the setting differs. With `access`, it decides who may
   * read the store, so a difference is critical. With `policy`, a difference is a warning.
   */
  readonly compared?: "access" | "policy";
  /** The value of an `access` setting that admits fewer callers. The default is `true`. */
  readonly strictValue?: W;
  /** The key of a compared setting without which this one has no effect, and is not compared. */
  readonly comparedWith?: string;
}

/**
 * The definition of a setting. `T` is the type of its parsed value, with durations in milliseconds.
 */
export interface SettingDefinition<T = unknown> extends SettingOptions<SettingValue> {
  /** The full dotted key, such as `ports.http`. */
  readonly key: string;
  /** Description for the reference manual and the flag's help text. */
  readonly description: string;
  readonly kind: SettingKind;
  /** The type name shown in the manual. */
  readonly type: string;
  /**
   * Returns the configured value or the default. Records an error in `reader` if the value is
   * invalid.
   */
  read(reader: ConfigReader): T;
  /** Returns the value as reported by `agent/self`. */
  show(reader: ConfigReader): JsonValue;
}

/** The parsed values of a group of settings, keyed like the group. */
export type SettingValues<G extends Readonly<Record<string, SettingDefinition>>> = {
  readonly [K in keyof G]: ReturnType<G[K]["read"]>;
};

export function readSettings<G extends Readonly<Record<string, SettingDefinition>>>(
  reader: ConfigReader,
  group: G,
): SettingValues<G> {
  return mapValues(group, (entry) => entry.read(reader)) as SettingValues<G>;
}

type SettingFactory<T, W extends SettingValue> = (
  key: string,
  description: string,
  options?: SettingOptions<W>,
) => SettingDefinition<T>;

interface SettingType<T, W extends SettingValue> {
  readonly kind: SettingKind;
  readonly type: string;
  /**
   * Reads the value of `key`, or uses `fallback` if the key is not set. `fallback` has the same
   * format as a value in a configuration file.
   */
  readonly read: (reader: ConfigReader, key: string, fallback: W | undefined) => T;
  readonly show?: (value: T) => JsonValue;
}

function createSettingFactory<T, W extends SettingValue>({
  kind,
  type,
  read,
  show = (value) => value as JsonValue,
}: SettingType<T, W>): SettingFactory<T, W> {
  return (key, description, options = {}) => {
    const { zero, legacyKey, secret = false, unit } = options;
    const readConfigured = (reader: ConfigReader): T =>
      read(
        reader,
        legacyKey !== undefined && !isSet(reader, key) && isSet(reader, legacyKey)
          ? legacyKey
          : key,
        options.default,
      );
    return {
      ...options,
      key,
      description,
      kind,
      type: unit ?? type,
      read: (reader) => {
        const value = readConfigured(reader);
        return zero !== undefined && Number(value) <= 0 ? read(reader, "", zero) : value;
      },
      show: (reader) => (secret ? "hidden" : show(readConfigured(reader))),
    };
  };
}

/**
 * Reports whether a key is set. An empty string counts as unset, so that the legacy key can apply.
 */
function isSet(reader: ConfigReader, key: string): boolean {
  return reader.has(key) && reader.string(key, "set") !== "";
}

function createNumberFactory(kind: SettingKind, type: string): SettingFactory<number, number> {
  return createSettingFactory({
    kind,
    type,
    read: (reader, key, fallback = 0) => reader.number(key, fallback),
  });
}

export const stringSetting: SettingFactory<string, string> = createSettingFactory({
  kind: STRING_SETTING_KIND,
  type: "text",
  read: (reader, key, fallback) => reader.string(key, fallback),
});
export const boolSetting: SettingFactory<boolean, boolean> = createSettingFactory({
  kind: BOOL_SETTING_KIND,
  type: "true or false",
  read: (reader, key, fallback) => reader.bool(key, fallback),
});
export const intSetting = createNumberFactory(INT_SETTING_KIND, "integer");
export const uintSetting = createNumberFactory(UINT_SETTING_KIND, "integer");
export const uint32Setting = createNumberFactory(UINT32_SETTING_KIND, "integer");
export const uint64Setting = createNumberFactory(UINT64_SETTING_KIND, "integer");
export const floatSetting = createNumberFactory(FLOAT_SETTING_KIND, "number");
/** Defines a duration setting such as `1m30s`, which is parsed to milliseconds. */
export const durationSetting: SettingFactory<number, string> = createSettingFactory({
  kind: STRING_SETTING_KIND,
  type: "duration",
  read: (reader, key, fallback = "0s") =>
    reader.duration(key, durationToMs(parseDuration(fallback))),
  show: formatDurationMs,
});
export const stringListSetting: SettingFactory<readonly string[], readonly string[]> =
  createSettingFactory({
    kind: STRING_LIST_SETTING_KIND,
    type: "list of strings",
    read: (reader, key) => reader.strings(key),
  });
export const stringMapSetting: SettingFactory<
  Readonly<Record<string, string>>,
  SettingsTree
> = createSettingFactory({
  kind: STRING_MAP_SETTING_KIND,
  type: "map of strings",
  read: (reader, key) => reader.stringMap(key),
});
export const uint64MapSetting: SettingFactory<
  Readonly<Record<string, number>>,
  SettingsTree
> = createSettingFactory({
  kind: createMapSettingKind(UINT64_SETTING_KIND),
  type: "map of integers",
  read: (reader, key) => {
    const entries = Object.entries(reader.trees(key)[0] ?? {});
    return Object.fromEntries(entries.map(([name, value]) => [name, Number(value)]));
  },
});

/**
 * Defines a setting that holds an object, or a list of objects if `list` is set. The `of` option
 * restricts the allowed keys. Values are returned as written.
 */
export function objectSetting(
  key: string,
  description: string,
  options: SettingOptions<SettingsTree> & {
    readonly of?: () => ConfigObjectSchema;
    readonly list?: true;
  } = {},
): SettingDefinition<readonly SettingsTree[]> {
  const { of, list = false, ...others } = options;
  const one = of === undefined ? OPAQUE_MAP_SETTING_KIND : createObjectSettingKind(of);
  return createSettingFactory<readonly SettingsTree[], SettingsTree>({
    kind: list ? createListSettingKind(one) : one,
    type: list ? "list" : "object",
    read: (reader, at) => reader.trees(at),
  })(key, description, others);
}
