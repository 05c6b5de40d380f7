import { durationToMs, formatDurationMs, parseDuration } from "../../../lib/util/duration.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import type { ConfigReader } from "../reader.ts";
import {
  BOOL,
  FLOAT,
  INT,
  type KeySchema,
  listOf,
  OPAQUE_MAP,
  object,
  type SettingKind,
  STRING,
  STRING_MAP,
  STRINGS,
  UINT,
  UINT32,
  UINT64,
} from "../schema/kinds.ts";
import type { Definition, Setting } from "../settings.ts";

/** Optional attributes of a setting. `W` is the type of its value in a configuration file. */
export interface SettingOptions<W extends Setting> {
  readonly default?: W;
  /** The default in `-dev` mode, if it differs. */
  readonly inDev?: W;
  /**
   * The value to use when the setting is 0 or unset. `agent/self` still reports 0, as Consul does.
   */
  readonly zero?: W;
  readonly unit?: "bytes" | "seconds";
  /** The flag of `kvorum agent` that sets it, without dashes. */
  readonly flag?: string;
  /** Marks a setting that is specific to Kvorum. */
  readonly own?: true;
  /** A legacy key, used if the current key is not set. */
  readonly formerly?: string;
  /** A change takes effect on reload, without a restart. */
  readonly reloads?: true;
  /**
   * The field name in `agent/self`, with dots for nested objects. If absent, the setting is either
   * reported by `debug-config.ts` or omitted.
   */
  readonly shown?: string;
  /** Redacts the value in `agent/self`. */
  readonly secret?: true;
  /**
   * Marks an ignored setting: `none` if it is unused, or `enterprise` if it belongs to Consul
   * Enterprise. Both cause a warning at startup.
   */
  readonly effect?: "none" | "enterprise";
}

/**
 * The definition of a setting. `T` is the type of its parsed value, with durations in milliseconds.
 */
export interface SettingEntry<T = unknown> extends SettingOptions<Setting> {
  /** The full dotted key, such as `ports.http`. */
  readonly key: string;
  /** Description for the reference manual and the flag's help text. */
  readonly about: string;
  readonly kind: SettingKind;
  /** The type name shown in the manual. */
  readonly type: string;
  /**
   * Returns the configured value or the default. Records an error in `from` if the value is
   * invalid.
   */
  read(from: ConfigReader): T;
  /** Returns the value as reported by `agent/self`. */
  show(from: ConfigReader): JsonValue;
}

/** The parsed values of a group of settings, keyed like the group. */
export type SettingValues<G extends Readonly<Record<string, SettingEntry>>> = {
  readonly [K in keyof G]: ReturnType<G[K]["read"]>;
};

export function readSettings<G extends Readonly<Record<string, SettingEntry>>>(
  from: ConfigReader,
  group: G,
): SettingValues<G> {
  return Object.fromEntries(
    Object.entries(group).map(([name, entry]) => [name, entry.read(from)]),
  ) as SettingValues<G>;
}

type SettingFactory<T, W extends Setting> = (
  key: string,
  about: string,
  options?: SettingOptions<W>,
) => SettingEntry<T>;

interface SettingType<T, W extends Setting> {
  readonly kind: SettingKind;
  readonly type: string;
  /**
   * Reads the value at a key, falling back to a default that is written in configuration file
   * syntax.
   */
  readonly read: (from: ConfigReader, key: string, fallback: W | undefined) => T;
  readonly show?: (value: T) => JsonValue;
}

function createSettingFactory<T, W extends Setting>({
  kind,
  type,
  read,
  show = (value) => value as JsonValue,
}: SettingType<T, W>): SettingFactory<T, W> {
  return (key, about, options = {}) => {
    const { zero, formerly, secret = false, unit } = options;
    const readConfigured = (from: ConfigReader): T =>
      read(
        from,
        formerly !== undefined && !isSet(from, key) && isSet(from, formerly) ? formerly : key,
        options.default,
      );
    return {
      ...options,
      key,
      about,
      kind,
      type: unit ?? type,
      read: (from) => {
        const value = readConfigured(from);
        return zero !== undefined && Number(value) <= 0 ? read(from, "", zero) : value;
      },
      show: (from) => (secret ? "hidden" : show(readConfigured(from))),
    };
  };
}

/**
 * Reports whether a key is set. An empty string counts as unset, so that the legacy key can apply.
 */
function isSet(from: ConfigReader, key: string): boolean {
  return from.has(key) && from.string(key, "set") !== "";
}

function createNumberFactory(kind: SettingKind, type: string): SettingFactory<number, number> {
  return createSettingFactory({
    kind,
    type,
    read: (from, key, fallback = 0) => from.number(key, fallback),
  });
}

export const text: SettingFactory<string, string> = createSettingFactory({
  kind: STRING,
  type: "text",
  read: (from, key, fallback) => from.string(key, fallback),
});
export const bool: SettingFactory<boolean, boolean> = createSettingFactory({
  kind: BOOL,
  type: "true or false",
  read: (from, key, fallback) => from.bool(key, fallback),
});
export const int = createNumberFactory(INT, "integer");
export const uint = createNumberFactory(UINT, "integer");
export const uint32 = createNumberFactory(UINT32, "integer");
export const uint64 = createNumberFactory(UINT64, "integer");
export const float = createNumberFactory(FLOAT, "number");
/** Defines a duration setting such as `1m30s`, which is parsed to milliseconds. */
export const duration: SettingFactory<number, string> = createSettingFactory({
  kind: STRING,
  type: "duration",
  read: (from, key, fallback = "0s") => from.duration(key, durationToMs(parseDuration(fallback))),
  show: formatDurationMs,
});
export const texts: SettingFactory<readonly string[], readonly string[]> = createSettingFactory({
  kind: STRINGS,
  type: "list of strings",
  read: (from, key) => from.strings(key),
});
export const textMap: SettingFactory<
  Readonly<Record<string, string>>,
  Definition
> = createSettingFactory({
  kind: STRING_MAP,
  type: "map of strings",
  read: (from, key) => from.stringMap(key),
});

/**
 * Defines a setting that holds an object or, with `list`, several. `of` restricts the allowed keys.
 * Values are returned as written.
 */
export function definitions(
  key: string,
  about: string,
  options: SettingOptions<Definition> & {
    readonly of?: () => KeySchema;
    readonly list?: true;
  } = {},
): SettingEntry<readonly Definition[]> {
  const { of, list = false, ...others } = options;
  const one = of === undefined ? OPAQUE_MAP : object(of);
  return createSettingFactory<readonly Definition[], Definition>({
    kind: list ? listOf(one) : one,
    type: list ? "list" : "object",
    read: (from, at) => from.trees(at),
  })(key, about, others);
}
