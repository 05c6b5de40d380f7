import { resolve } from "node:path";
import { HclError, parseHcl } from "../../lib/hcl/index.ts";
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { readAutoJoin } from "./auto-join.ts";
import { buildConfig, type HostInfo } from "./build.ts";
import { ConfigError, decodeConfig } from "./decode.ts";
import { convertFlagsToSettings, type FlagValues } from "./flags.ts";
import type { ConfigSource } from "./merge.ts";
import { ConfigReader } from "./reader.ts";
import type { RuntimeConfig } from "./runtime.ts";
import type { SettingsTree } from "./settings.ts";

/**
 * Maximum size of a configuration file. The largest real files, with thousands of services, are a
 * few megabytes.
 */
const MAX_CONFIG_FILE_BYTES = 64 * 1024 * 1024;

/** File system access for loading configuration. */
export interface ConfigFileSystem {
  /**
   * Returns the type of the entry at `path`. Rejects with the system error if it cannot be
   * inspected.
   */
  kind(path: string): Promise<"file" | "directory" | "none">;
  /** Reads a file. Rejects with the system error on failure. */
  read(path: string): Promise<Buffer>;
  /** Lists the names in a directory, in no particular order. */
  list(path: string): Promise<readonly string[]>;
}

export interface LoadConfigOptions {
  readonly flags: FlagValues;
  readonly files: ConfigFileSystem;
  readonly host: HostInfo;
  readonly override?: ConfigOverride | undefined;
}

/** Adjustments that the process applies on top of files and flags. */
export interface ConfigOverride {
  /** Top-level keys to ignore in all sources. */
  readonly drop: readonly string[];
  /** Replaces the host name as the default of `node_name`. */
  readonly hostName?: string | undefined;
  /** Defaults, which files and flags can override. */
  readonly defaults: SettingsTree;
  /** Settings that take precedence over files and flags. */
  readonly settings: SettingsTree;
}

/**
 * Loads and merges all sources in this order: defaults, `-dev` defaults, files and directories as
 * specified (a directory's files by name), flags, and `-hcl` fragments. Rejects with a
 * `ConfigError` that names the file and key.
 */
export async function loadConfig({
  flags,
  files,
  host,
  override,
}: LoadConfigOptions): Promise<RuntimeConfig> {
  const format = parseFormat(flags.get("config-format"));
  const read: ConfigSource[] = [];
  const skipped: string[] = [];
  const empty: string[] = [];
  for (const path of toStringList(flags.get("config-file")))
    read.push(...(await readPath(path, { files, format, skipped, empty })));
  const hcl = toStringList(flags.get("hcl")).map((text, at) =>
    parseConfigSource(`flags-${at}.hcl`, text, "hcl"),
  );
  const fromFlags = convertFlagsToSettings(flags);
  const settings = listsFirst(fromFlags, [
    ...read.map((source) => source.settings),
    fromFlags,
    ...hcl.map((source) => source.settings),
  ]);
  const warnings = [
    ...skipped.filter((path) => !namesFile(settings, path)).map(describeSkippedFile),
    ...empty.map((path) => `${path} is empty. If it should have no settings, write {} in it`),
  ];
  const own = omitKeys(settings, override?.drop ?? []);
  // An override can come from another machine, which must not choose a command or an endpoint.
  const autoJoin = await readAutoJoin(own);
  const config = explainSkippedFiles(warnings, () =>
    buildConfig({
      settings: override === undefined ? own : [override.defaults, ...own, override.settings],
      autoJoin,
      devMode: flags.get("dev") === true,
      host: { ...host, hostName: () => override?.hostName ?? host.hostName() },
    }),
  );
  if (config.dataDir !== "" && (await files.kind(config.dataDir)) === "file")
    throw new ConfigError(`data_dir ${JSON.stringify(config.dataDir)} is not a directory`);
  return warnings.length === 0
    ? config
    : Object.freeze({ ...config, warnings: Object.freeze([...warnings, ...config.warnings]) });
}

/**
 * Loads only the service and check definitions from files and directories. A file may also hold the
 * body of an API registration request: one service without an enclosing `service` key. Rejects with
 * a `ConfigError` that names the file and key.
 */
export async function loadServiceAndCheckDefinitions(
  paths: readonly string[],
  files: ConfigFileSystem,
): Promise<Pick<RuntimeConfig, "services" | "checks" | "warnings">> {
  const read: ConfigSource[] = [];
  const skipped: string[] = [];
  for (const path of paths)
    read.push(...(await readPath(path, { files, format: undefined, skipped, bodies: true })));
  const each = read.map(({ settings }) => new ConfigReader(settings));
  return {
    warnings: skipped.map(describeSkippedFile),
    services: each.flatMap((reader) => [...reader.trees("services"), ...reader.trees("service")]),
    checks: each.flatMap((reader) => [...reader.trees("checks"), ...reader.trees("check")]),
  };
}

/**
 * Runs `build`. If it throws a `ConfigError`, appends the list of skipped files to the message,
 * because those files may contain the missing settings.
 */
function explainSkippedFiles(
  skipped: readonly string[],
  build: () => RuntimeConfig,
): RuntimeConfig {
  try {
    return build();
  } catch (error) {
    if (!(error instanceof ConfigError) || skipped.length === 0) throw error;
    throw new ConfigError([error.message, ...skipped].join("\n"), { cause: error });
  }
}

function describeSkippedFile(path: string): string {
  return `skipping file ${path}, extension must be .hcl or .json, or config format must be set`;
}

/** Reports whether a setting at any depth is the path of a file, such as a password or a key. */
function namesFile(value: unknown, path: string): boolean {
  if (typeof value === "string") return resolve(value) === resolve(path);
  return (
    typeof value === "object" && Object.values(value ?? {}).some((one) => namesFile(one, path))
  );
}

function omitKeys(
  sources: readonly SettingsTree[],
  keys: readonly string[],
): readonly SettingsTree[] {
  return sources.map((source) =>
    Object.fromEntries(Object.entries(source).filter(([key]) => !keys.includes(key))),
  );
}

/**
 * Orders the sources as Consul does: scalar flags override files, but list items from flags come
 * before those from files.
 */
function listsFirst(
  flags: SettingsTree,
  inOrder: readonly SettingsTree[],
): readonly SettingsTree[] {
  const lists: Record<string, SettingsTree[string]> = {};
  const rest: Record<string, SettingsTree[string]> = {};
  for (const [key, value] of Object.entries(flags))
    (Array.isArray(value) ? lists : rest)[key] = value;
  return [lists, ...inOrder.map((settings) => (settings === flags ? rest : settings))];
}

type Format = "json" | "hcl";

interface ReadOptions {
  readonly files: ConfigFileSystem;
  readonly format: Format | undefined;
  readonly skipped: string[];
  /** Collects the empty files of a directory, which may be placeholders or failed templates. */
  readonly empty?: string[];
  /** Allows a file to hold a bare service definition. */
  readonly bodies?: boolean;
}

async function readPath(path: string, options: ReadOptions): Promise<readonly ConfigSource[]> {
  const { files } = options;
  const kind = await files.kind(path);
  if (kind === "none")
    throw new ConfigError(
      `config: Open failed on ${path}. open ${path}: no such file or directory`,
    );
  if (kind === "file") return readFile(path, options, true);
  const found: ConfigSource[] = [];
  for (const name of [...(await files.list(path))].sort()) {
    const inner = `${path.replace(/\/+$/, "")}/${name}`.replace(/^(\.\/+)+/, "");
    if ((await files.kind(inner)) === "file")
      found.push(...(await readFile(inner, options, false)));
  }
  return found;
}

/**
 * Reads and parses one configuration file. `isNamed` is true if the user specified the file itself
 * rather than its directory.
 */
async function readFile(
  path: string,
  { files, format, skipped, empty, bodies = false }: ReadOptions,
  isNamed: boolean,
): Promise<readonly ConfigSource[]> {
  const chosen = format ?? formatFromExtension(isNamed ? path.toLowerCase() : path);
  if (chosen === undefined && !isNamed) {
    skipped.push(path);
    return [];
  }
  if (chosen === undefined && !bodies)
    throw new ConfigError(
      `config: ${path} must end in .hcl or .json, or -config-format must be set`,
    );
  const content = await files.read(path);
  if (content.length > MAX_CONFIG_FILE_BYTES)
    throw new ConfigError(`config: ${path} is larger than ${MAX_CONFIG_FILE_BYTES} bytes`);
  try {
    const text = decodeText(content, path);
    // A template that has failed leaves such a file, and the agent would start without its ACLs.
    if (isNamed && !bodies && text.trim() === "")
      throw new ConfigError(`config: ${path} is empty. For a file without settings, write {}`);
    if (text.trim() === "") empty?.push(path);
    return [
      parseConfigSource(path, text, chosen ?? (/^\s*\{/.test(text) ? "json" : "hcl"), bodies),
    ];
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    throw new ConfigError(error.message, { cause: error });
  }
}

/** Parses and validates one configuration source. Throws a `ConfigError` that names the source. */
export function parseConfigSource(
  name: string,
  text: string,
  format: Format,
  bodies = false,
): ConfigSource {
  try {
    const raw = format === "hcl" ? parseHcl(text) : parseJsonSettings(text);
    // Do not validate a bare service definition here. The code that uses the definition validates
    // it later.
    return {
      name,
      settings:
        bodies && isBareService(raw) ? { service: raw as SettingsTree } : decodeConfig(raw, format),
    };
  } catch (error) {
    if (error instanceof ConfigError || error instanceof HclError)
      throw new ConfigError(`failed to parse ${name}: ${error.message}`, { cause: error });
    throw error;
  }
}

/**
 * Detects a bare service definition by its `name` key, which every service has and no top-level
 * setting uses.
 */
function isBareService(raw: JsonValue): boolean {
  return isJsonObject(raw) && Object.keys(raw).some((key) => key.toLowerCase() === "name");
}

function parseJsonSettings(text: string): JsonValue {
  if (text === "") return {};
  try {
    const value = parseJsonFile(text);
    if (value === null) return {};
    return isJsonObject(value) ? { ...value } : value;
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new ConfigError(error.message, { cause: error });
    throw error;
  }
}

function formatFromExtension(path: string): Format | undefined {
  if (path.endsWith(".json")) return "json";
  return path.endsWith(".hcl") ? "hcl" : undefined;
}

function parseFormat(value: ReturnType<FlagValues["get"]>): Format | undefined {
  if (value === undefined || value === "") return undefined;
  if (value === "json" || value === "hcl") return value;
  throw new ConfigError("config: -config-format must be either 'hcl' or 'json'");
}

function toStringList(value: ReturnType<FlagValues["get"]>): readonly string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" ? value : [];
}
