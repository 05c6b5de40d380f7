import { durationToMs, formatDurationMs, parseDuration } from "../../../lib/util/duration.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import type { Reader } from "../reader.ts";
import { BOOL, FLOAT, INT, type Keys, type Kind, listOf, OPAQUE_MAP, object, STRING, STRING_MAP, STRINGS, UINT, UINT32, UINT64 } from "../schema/kinds.ts";
import type { Definition, Setting } from "../settings.ts";

/** What a setting may say of itself besides key, type and meaning. `W` is its form in a file. */
export interface SettingOptions<W extends Setting> {
  readonly default?: W;
  /** The default of an agent with `-dev`, where that is another. */
  readonly inDev?: W;
  /** What 0 stands for, which is the default then. `agent/self` shows the 0, as Consul does. */
  readonly zero?: W;
  readonly unit?: "bytes" | "seconds";
  /** The flag of `kvorum agent` that sets it, without dashes. */
  readonly flag?: string;
  /** Consul does not have it. */
  readonly own?: true;
  /** An older name, which counts where this one is not given. */
  readonly formerly?: string;
  /** A running agent takes a change over. */
  readonly reloads?: true;
  /** Its name in `agent/self`; a dot leads into an object. Absent: `debug-config.ts` shows it, or nothing does. */
  readonly shown?: string;
  /** `agent/self` does not tell it. */
  readonly secret?: true;
  /** `none`: nothing uses it. `enterprise`: it belongs to Consul Enterprise. The start names both in a warning. */
  readonly effect?: "none" | "enterprise";
}

/** All that is known of a setting. `T` is what the program gets: durations are in milliseconds. */
export interface SettingEntry<T = unknown> extends SettingOptions<Setting> {
  /** With its sections: `ports.http`. */
  readonly key: string;
  /** One sentence for the manual and the help of its flag. */
  readonly about: string;
  readonly kind: Kind;
  /** The type as the manual calls it. */
  readonly type: string;
  /** The value, or the default. Notes in `from` what is no such value. */
  read(from: Reader): T;
  /** As `agent/self` shows it. */
  show(from: Reader): JsonValue;
}

/** What a group of settings gives, under the names of its entries. */
export type ValuesOf<G extends Readonly<Record<string, SettingEntry>>> = { readonly [K in keyof G]: ReturnType<G[K]["read"]> };

export function valuesOf<G extends Readonly<Record<string, SettingEntry>>>(from: Reader, group: G): ValuesOf<G> {
  return Object.fromEntries(Object.entries(group).map(([name, entry]) => [name, entry.read(from)])) as ValuesOf<G>;
}

type Make<T, W extends Setting> = (key: string, about: string, options?: SettingOptions<W>) => SettingEntry<T>;

interface Type<T, W extends Setting> {
  readonly kind: Kind;
  readonly type: string;
  /** The value at a key, or the given default in the form of a file. */
  readonly read: (from: Reader, key: string, otherwise: W | undefined) => T;
  readonly show?: (value: T) => JsonValue;
}

function settingOf<T, W extends Setting>({ kind, type, read, show = (value) => value as JsonValue }: Type<T, W>): Make<T, W> {
  return (key, about, options = {}) => {
    const { zero, formerly, secret = false, unit } = options;
    const given = (from: Reader): T => read(from, formerly !== undefined && !isSet(from, key) && isSet(from, formerly) ? formerly : key, options.default);
    return {
      ...options,
      key,
      about,
      kind,
      type: unit ?? type,
      read: (from) => {
        const value = given(from);
        return zero !== undefined && Number(value) <= 0 ? read(from, "", zero) : value;
      },
      show: (from) => (secret ? "hidden" : show(given(from))),
    };
  };
}

/** An empty text says nothing where an older name may. */
function isSet(from: Reader, key: string): boolean {
  return from.has(key) && from.string(key, "set") !== "";
}

function numberOf(kind: Kind, type: string): Make<number, number> {
  return settingOf({ kind, type, read: (from, key, otherwise = 0) => from.number(key, otherwise) });
}

export const text: Make<string, string> = settingOf({ kind: STRING, type: "text", read: (from, key, otherwise) => from.string(key, otherwise) });
export const bool: Make<boolean, boolean> = settingOf({ kind: BOOL, type: "true or false", read: (from, key, otherwise) => from.bool(key, otherwise) });
export const int = numberOf(INT, "whole number");
export const uint = numberOf(UINT, "whole number");
export const uint32 = numberOf(UINT32, "whole number");
export const uint64 = numberOf(UINT64, "whole number");
export const float = numberOf(FLOAT, "number");
/** A text such as `1m30s`; milliseconds in the program. */
export const duration: Make<number, string> = settingOf({
  kind: STRING,
  type: "duration",
  read: (from, key, otherwise = "0s") => from.duration(key, durationToMs(parseDuration(otherwise))),
  show: formatDurationMs,
});
export const texts: Make<readonly string[], readonly string[]> = settingOf({ kind: STRINGS, type: "list of texts", read: (from, key) => from.strings(key) });
export const textMap: Make<Readonly<Record<string, string>>, Definition> = settingOf({
  kind: STRING_MAP,
  type: "texts by name",
  read: (from, key) => from.stringMap(key),
});

/** One object of these keys, or with `list` several of them; without keys any object. It is given as it was written. */
export function definitions(
  key: string,
  about: string,
  options: SettingOptions<Definition> & { readonly of?: () => Keys; readonly list?: true } = {},
): SettingEntry<readonly Definition[]> {
  const { of, list = false, ...others } = options;
  const one = of === undefined ? OPAQUE_MAP : object(of);
  return settingOf<readonly Definition[], Definition>({ kind: list ? listOf(one) : one, type: list ? "list" : "object", read: (from, at) => from.trees(at) })(
    key,
    about,
    others,
  );
}
