// Turns merged settings into environment variables. Errors name settings, but never their values.
import type { Environment } from "../../api/client/index.ts";
import {
  createSettingsError,
  formatLocation,
  listSettingValues,
  type MergedSettings,
  type SettingValue,
} from "../../api/mirror/index.ts";
import { formatSpelledJson } from "../../lib/util/encoding/spelled-json.ts";

/** Linux starts no program with a longer variable, counted with its name and its terminator. */
const MAX_VARIABLE_BYTES = 128 * 1024;
/** Half of what macOS allows for the arguments and the whole environment. */
const MAX_TOTAL_BYTES = 512 * 1024;
/** With these variables, a writer of the settings could make the program run other code. */
const CODE_VARIABLES = new Set([
  ...["PATH", "LD_PRELOAD", "LD_LIBRARY_PATH", "LD_AUDIT", "GCONV_PATH", "BASH_ENV"],
  ...["DYLD_INSERT_LIBRARIES", "DYLD_LIBRARY_PATH", "DOTNET_STARTUP_HOOKS"],
  ...["NODE_OPTIONS", "NODE_PATH", "PYTHONHOME", "PYTHONPATH", "PYTHONWARNINGS"],
  ...["PERL5LIB", "PERL5OPT", "RUBYLIB", "RUBYOPT"],
  ...["CLASSPATH", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"],
]);

export type Variables = ReadonlyMap<string, string>;

export interface NamingOptions {
  /** Precedes each name. */
  readonly prefix: string;
  readonly inherited: Environment;
  /** The inherited variables, and those that load code, which a setting may set. */
  readonly allowed: readonly string[];
}

/** Throws `KvorumError` with code `config` if a setting cannot become a variable of its own. */
export function buildVariables(settings: MergedSettings, options: NamingOptions): Variables {
  const variables = new Map<string, string>();
  const sources = new Map<string, SettingValue>();
  let totalBytes = 0;
  for (const setting of listSettingValues(settings)) {
    const text = formatValue(setting);
    if (text === undefined) continue;
    const name = createName(setting, options);
    const other = sources.get(name);
    if (other !== undefined)
      refuse(
        setting,
        `it gives ${name}, as does ${formatLocation(other.layer, other.path)}. Rename one`,
      );
    const problem = describeUnusableValue(name, text);
    if (problem !== undefined) refuse(setting, problem);
    totalBytes += countBytes(name, text);
    if (totalBytes > MAX_TOTAL_BYTES)
      throw createSettingsError(`the variables take more than ${MAX_TOTAL_BYTES / 1024} KiB`);
    sources.set(name, setting);
    variables.set(name, text);
  }
  return variables;
}

/** Lists the names that only one side has, or whose values differ. */
export function listChangedNames(before: Variables, after: Variables): readonly string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name));
}

/** Returns why no program could start with a variable, or `undefined`. */
export function describeUnusableValue(name: string, text: string): string | undefined {
  if (text.includes("\0")) return "a variable cannot contain a NUL byte";
  if (countBytes(name, text) <= MAX_VARIABLE_BYTES) return undefined;
  return `a variable can have at most ${MAX_VARIABLE_BYTES / 1024} KiB`;
}

/** Returns why a writer of the settings must not set a variable, or `undefined`. */
export function describeCodeVariable(name: string): string | undefined {
  if (!CODE_VARIABLES.has(name)) return undefined;
  return `it would set ${name}, which selects the code to run`;
}

function countBytes(name: string, text: string): number {
  return Buffer.byteLength(`${name}=${text}\0`);
}

function createName(setting: SettingValue, { prefix, inherited, allowed }: NamingOptions): string {
  if (setting.path.length === 0) refuse(setting, "a layer must be a JSON object");
  const words = setting.path.join("_").replace(/[^A-Za-z0-9]/g, "_");
  const name = prefix + words.toUpperCase();
  // A shell that starts the program would drop such a variable.
  if (!/^[A-Za-z_]/.test(name))
    refuse(setting, "the name of a variable must begin with a letter. Rename it, or add -prefix");
  if (allowed.includes(name)) return name;
  const advice = `Rename it, add -prefix, or accept that with -allow=${name}`;
  if (inherited[name] !== undefined)
    refuse(setting, `it would replace the inherited variable ${name}. ${advice}`);
  const danger = describeCodeVariable(name);
  if (danger !== undefined) refuse(setting, `${danger}. ${advice}`);
  return name;
}

/** Returns the text of a variable, or `undefined` for null and for an empty object. */
function formatValue(setting: SettingValue): string | undefined {
  const { value } = setting;
  if (hasBytes(value)) refuse(setting, "a variable must be UTF-8 text");
  if (typeof value === "string") return value;
  const json = formatSpelledJson(value);
  return json === "null" || json === "{}" ? undefined : json;
}

function hasBytes(value: unknown): boolean {
  if (Buffer.isBuffer(value)) return true;
  return typeof value === "object" && value !== null && Object.values(value).some(hasBytes);
}

function refuse({ layer, path }: SettingValue, reason: string): never {
  throw createSettingsError(`${formatLocation(layer, path)}: ${reason}`);
}
