import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { formatErrorList } from "../../model/index.ts";
import { translateKeyAliases } from "./key-aliases.ts";
import {
  type ConfigObjectSchema,
  createObjectSettingKind,
  type SettingKind,
} from "./schema/kinds.ts";
import type { SettingsTree, SettingValue } from "./settings.ts";
import { ALL_SETTINGS } from "./table/index.ts";

interface Section extends Map<string, SettingKind | Section> {}

/** Every key that a configuration file may have. */
export const ROOT_CONFIG_SCHEMA: ConfigObjectSchema = buildKeySchema(buildSections());

/** A configuration source is invalid. Messages match Consul's where it has an equivalent. */
export class ConfigError extends KvorumError {
  override readonly name = "ConfigError";
  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("config", message, options);
  }
}

interface DecodeContext {
  readonly unknown: string[];
  readonly wrong: string[];
  /** Type name for integers in error messages. HCL has an integer type, but JSON does not. */
  readonly numberName: string;
}

/**
 * Validates a parsed file against the schema and normalizes its keys, including aliases from other
 * Consul versions. Keys are case-insensitive. A one-element list is accepted in place of a single
 * value, because HCL blocks are parsed that way. `null` means unset. Throws a `ConfigError` that
 * lists all type errors or, if there are none, all unknown keys.
 */
export function decodeConfig(raw: JsonValue, format: "json" | "hcl"): SettingsTree {
  if (!isJsonObject(raw))
    throw new ConfigError(
      `json: cannot unmarshal ${jsonName(raw)} into Go value of type map[string]interface {}`,
    );
  const { settings, unknown } = translateKeyAliases(raw);
  const context: DecodeContext = {
    unknown: [...unknown],
    wrong: [],
    numberName: format === "hcl" ? "int" : "float64",
  };
  const decoded = decodeObject(settings, ROOT_CONFIG_SCHEMA, "", context);
  if (context.wrong.length > 0)
    throw new ConfigError(
      `${context.wrong.length} error(s) decoding:\n\n${context.wrong
        .sort()
        .map((text) => `* ${text}`)
        .join("\n")}`,
    );
  if (context.unknown.length > 0)
    throw new ConfigError(
      formatErrorList(context.unknown.map((key) => `invalid config key ${key}`)),
    );
  return decoded;
}

function decodeObject(
  raw: { readonly [key: string]: JsonValue | undefined },
  keys: ConfigObjectSchema,
  path: string,
  context: DecodeContext,
): SettingsTree {
  const out: Record<string, SettingValue> = {};
  for (const [written, value] of Object.entries(raw)) {
    const named = getCanonicalKey(written, keys);
    // If a key appears under both its canonical name and an alias, use the canonical name and
    // report the alias as an unknown key.
    const key =
      named !== undefined && named !== written && Object.hasOwn(raw, named) ? undefined : named;
    const kind = key === undefined ? undefined : keys.kinds.get(key);
    if (key === undefined || kind === undefined) {
      context.unknown.push(join(path, written));
      continue;
    }
    if (value === null || value === undefined) continue;
    const decoded = decodeValue(value, kind, join(path, key), context);
    if (decoded !== undefined) out[key] = decoded;
  }
  return out;
}

function getCanonicalKey(written: string, keys: ConfigObjectSchema): string | undefined {
  if (keys.kinds.has(written)) return written;
  const lower = written.toLowerCase();
  return keys.kinds.has(lower) ? lower : keys.aliases.get(lower);
}

function decodeValue(
  raw: JsonValue,
  kind: SettingKind,
  path: string,
  context: DecodeContext,
): SettingValue | undefined {
  const value = kind.kind === "list" || kind.kind === "opaque" ? raw : unwrapSingleton(raw);
  if (value === undefined || value === null) return undefined;
  switch (kind.kind) {
    case "string":
      return typeof value === "string"
        ? value
        : addTypeError(
            `'${path}' expected type 'string', got unconvertible type '${goType(value, context)}'`,
            context,
          );
    case "bool":
      return typeof value === "boolean"
        ? value
        : addTypeError(
            `'${path}' expected type 'bool', got unconvertible type '${goType(value, context)}'`,
            context,
          );
    case "int":
    case "uint":
    case "uint32":
    case "uint64":
    case "float":
      return decodeNumber(value, kind.kind, path, context);
    case "list":
      return decodeList(value, kind.of, path, context);
    case "map":
      return decodeMap(value, kind.of, path, context);
    case "object":
      if (!isJsonObject(value))
        return addTypeError(
          `'${path}' expected a map, got '${shortType(value, context)}'`,
          context,
        );
      return decodeObject(value, kind.keys(), path, context);
    case "unsupported":
      return isUnset(value)
        ? undefined
        : addTypeError(`'${path}' is not supported by Kvorum`, context);
    case "opaque":
      return opaque(value);
    default:
      return assertNever(kind);
  }
}

function decodeNumber(
  value: JsonValue,
  kind: "int" | "uint" | "uint32" | "uint64" | "float",
  path: string,
  context: DecodeContext,
): SettingValue | undefined {
  if (typeof value !== "number" && typeof value !== "bigint") {
    const name = kind === "float" ? "float64" : kind;
    return addTypeError(
      `'${path}' expected type '${name}', got unconvertible type '${goType(value, context)}'`,
      context,
    );
  }
  const number = Number(value);
  if (kind === "float") return number;
  const whole = Math.trunc(number);
  if (kind !== "int" && whole < 0)
    return addTypeError(
      `cannot parse '${path}', ${context.numberName === "int" && Number.isInteger(number) ? whole : number.toFixed(6)} overflows uint`,
      context,
    );
  if (!Number.isSafeInteger(whole))
    return addTypeError(`cannot parse '${path}', ${value} is too large`, context);
  return whole;
}

function decodeList(
  value: JsonValue,
  of: SettingKind,
  path: string,
  context: DecodeContext,
): SettingValue | undefined {
  if (!Array.isArray(value))
    return addTypeError(
      `'${path}': source data must be an array or slice, got ${shortType(value, context)}`,
      context,
    );
  const out: SettingValue[] = [];
  for (const [at, item] of (value as readonly JsonValue[]).entries()) {
    const decoded = decodeValue(item, of, `${path}[${at}]`, context);
    if (decoded !== undefined) out.push(decoded);
  }
  return out;
}

function decodeMap(
  value: JsonValue,
  of: SettingKind,
  path: string,
  context: DecodeContext,
): SettingValue | undefined {
  if (!isJsonObject(value))
    return addTypeError(`'${path}' expected a map, got '${shortType(value, context)}'`, context);
  const out: [string, SettingValue][] = [];
  for (const [key, item] of Object.entries(value)) {
    if (item === undefined || item === null) continue;
    const decoded = decodeValue(item, of, `${path}[${key}]`, context);
    if (decoded !== undefined) out.push([key, decoded]);
  }
  return Object.fromEntries(out); // The keys are user-defined, so one may be "__proto__".
}

/** Reports whether a value is empty, or names the default namespace or partition. */
function isUnset(value: JsonValue | undefined): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).every(isUnset);
  return !value || value === "default";
}

function opaque(value: JsonValue): SettingValue | undefined {
  if (value === null) return undefined;
  if (typeof value === "bigint") return Number(value);
  if (typeof value !== "object") return value;
  if (isJsonArray(value)) return value.map(opaque).filter((item) => item !== undefined);
  const out: [string, SettingValue][] = [];
  for (const [key, item] of Object.entries(value)) {
    const decoded = item === undefined ? undefined : opaque(item);
    if (decoded !== undefined) out.push([key, decoded]);
  }
  return Object.fromEntries(out);
}

function unwrapSingleton(value: JsonValue): JsonValue | undefined {
  let inner: JsonValue | undefined = value;
  while (inner !== undefined && isJsonArray(inner) && inner.length === 1) inner = inner[0];
  return inner;
}

function addTypeError(text: string, context: DecodeContext): undefined {
  context.wrong.push(text);
  return undefined;
}

function join(path: string, key: string): string {
  return path === "" ? key : `${path}.${key}`;
}

function goType(value: JsonValue, context: DecodeContext): string {
  if (typeof value === "object")
    return isJsonArray(value) ? "[]interface {}" : "map[string]interface {}";
  return shortType(value, context);
}

function shortType(value: JsonValue, context: DecodeContext): string {
  if (typeof value === "number" || typeof value === "bigint")
    return Number.isInteger(Number(value)) ? context.numberName : "float64";
  if (typeof value === "boolean") return "bool";
  if (typeof value === "string") return "string";
  return isJsonArray(value) ? "slice" : "map";
}

function jsonName(value: JsonValue): string {
  if (value === null) return "null";
  if (isJsonArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value === "string" ? "string" : "number";
}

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
