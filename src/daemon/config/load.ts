import { HclError, parseHcl } from "../../lib/hcl/index.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/json-parse.ts";
import { decodeText } from "../../lib/util/text-file.ts";
import { buildConfig, type Host } from "./build.ts";
import { ConfigError, decodeConfig } from "./decode.ts";
import { type FlagValues, settingsOfFlags } from "./flags.ts";
import { maxConfigFileBytes } from "./limits.ts";
import type { Source } from "./merge.ts";
import { Reader } from "./reader.ts";
import type { RuntimeConfig } from "./runtime.ts";
import type { Definition } from "./settings.ts";

/** Where configuration files are read from. */
export interface ConfigFiles {
  /** What stands at this path. Rejects with the system's error when it cannot be looked at. */
  kind(path: string): Promise<"file" | "folder" | "none">;
  /** Rejects with the system's error. */
  read(path: string): Promise<Buffer>;
  /** Names in a folder, any order. */
  list(path: string): Promise<readonly string[]>;
}

export interface LoadRequest {
  readonly flags: FlagValues;
  readonly files: ConfigFiles;
  readonly host: Host;
  readonly override?: Override | undefined;
}

/** What the process itself decides, whatever files and flags say. */
export interface Override {
  /** Top-level keys that are passed over wherever they stand. */
  readonly drop: readonly string[];
  /** Counts where files and flags say nothing. */
  readonly defaults: Definition;
  /** Counts more than files and flags. */
  readonly settings: Definition;
}

/**
 * Reads all sources and merges them: defaults, those of -dev, files and folders in the order given (a folder's files by
 * name), flags, -hcl pieces. Rejects with `ConfigError` that names file and key.
 */
export async function loadConfig({ flags, files, host, override }: LoadRequest): Promise<RuntimeConfig> {
  const format = formatOf(flags.get("config-format"));
  const read: Source[] = [];
  const skipped: string[] = [];
  for (const path of texts(flags.get("config-file"))) read.push(...(await readPath(path, { files, format, skipped })));
  const hcl = texts(flags.get("hcl")).map((text, at) => parseSource(`flags-${at}.hcl`, text, "hcl"));
  const fromFlags = settingsOfFlags(flags);
  const settings = listsFirst(fromFlags, [...read.map((source) => source.settings), fromFlags, ...hcl.map((source) => source.settings)]);
  const config = buildConfig({ settings: overridden(settings, override), devMode: flags.get("dev") === true, host });
  if (config.dataDir !== "" && (await files.kind(config.dataDir)) === "file")
    throw new ConfigError(`data_dir ${JSON.stringify(config.dataDir)} is not a directory`);
  return skipped.length === 0 ? config : Object.freeze({ ...config, warnings: Object.freeze([...skipped, ...config.warnings]) });
}

/**
 * What files and folders say of services and checks, and of nothing else. A file may also be the body of a registration by the API: one service, without
 * a `service` around it. Rejects with `ConfigError` that names file and key.
 */
export async function loadDefinitions(paths: readonly string[], files: ConfigFiles): Promise<Pick<RuntimeConfig, "services" | "checks" | "warnings">> {
  const read: Source[] = [];
  const skipped: string[] = [];
  for (const path of paths) read.push(...(await readPath(path, { files, format: undefined, skipped, bodies: true })));
  const each = read.map(({ settings }) => new Reader(settings));
  return {
    warnings: skipped,
    services: each.flatMap((from) => [...from.trees("services"), ...from.trees("service")]),
    checks: each.flatMap((from) => [...from.trees("checks"), ...from.trees("check")]),
  };
}

function overridden(sources: readonly Definition[], override: Override | undefined): readonly Definition[] {
  if (override === undefined) return sources;
  const { drop, defaults, settings } = override;
  const kept = sources.map((source) => Object.fromEntries(Object.entries(source).filter(([key]) => !drop.includes(key))));
  return [defaults, ...kept, settings];
}

/** Single values of flags win over files, but lists of flags stand before those of files: so Consul merges them. */
function listsFirst(flags: Definition, inOrder: readonly Definition[]): readonly Definition[] {
  const lists: Record<string, Definition[string]> = {};
  const rest: Record<string, Definition[string]> = {};
  for (const [key, value] of Object.entries(flags)) (Array.isArray(value) ? lists : rest)[key] = value;
  return [lists, ...inOrder.map((settings) => (settings === flags ? rest : settings))];
}

type Format = "json" | "hcl";

interface Reading {
  readonly files: ConfigFiles;
  readonly format: Format | undefined;
  readonly skipped: string[];
  /** A file may be a service by itself. */
  readonly bodies?: boolean;
}

async function readPath(path: string, reading: Reading): Promise<readonly Source[]> {
  const { files } = reading;
  const kind = await files.kind(path);
  if (kind === "none") throw new ConfigError(`config: Open failed on ${path}. open ${path}: no such file or directory`);
  if (kind === "file") return readFile(path, reading, true);
  const found: Source[] = [];
  for (const name of [...(await files.list(path))].sort()) {
    const inner = `${path.replace(/\/+$/, "")}/${name}`.replace(/^(\.\/+)+/, "");
    if ((await files.kind(inner)) === "file") found.push(...(await readFile(inner, reading, false)));
  }
  return found;
}

/** `isNamed` means that the user named the file itself, rather than its directory. */
async function readFile(path: string, { files, format, skipped, bodies = false }: Reading, isNamed: boolean): Promise<readonly Source[]> {
  const chosen = format ?? endingOf(isNamed ? path.toLowerCase() : path);
  if (chosen === undefined && !(isNamed && bodies)) {
    skipped.push(`skipping file ${path}, extension must be .hcl or .json, or config format must be set`);
    return [];
  }
  const content = await files.read(path);
  if (content.length > maxConfigFileBytes) throw new ConfigError(`config: ${path} is larger than ${maxConfigFileBytes} bytes`);
  const parse = (text: string): Source => parseSource(path, text, chosen ?? (/^\s*\{/.test(text) ? "json" : "hcl"), bodies);
  try {
    return [parse(decodeText(content, path))];
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    // Invalid UTF-8 in a comment does no harm, and must not stop an agent after an upgrade.
    const lossy = content.toString("utf8");
    const isInCommentsOnly = chosen === "hcl" && !lossy.replace(/^\s*(#|\/\/).*/gm, "").includes("\ufffd");
    if (isInCommentsOnly) return [parse(lossy.replaceAll("\r\n", "\n"))];
    throw new ConfigError(error.message, { cause: error });
  }
}

/** One source of settings, checked. Throws `ConfigError` that names it. */
export function parseSource(name: string, text: string, format: Format, bodies = false): Source {
  try {
    const given = format === "hcl" ? parseHcl(text) : parseJsonSettings(text);
    // Whoever gets the body looks into it.
    return { name, settings: bodies && isBody(given) ? { service: given as Definition } : decodeConfig(given, format) };
  } catch (error) {
    if (error instanceof ConfigError || error instanceof HclError) throw new ConfigError(`failed to parse ${name}: ${error.message}`, { cause: error });
    throw error;
  }
}

/** No setting is called so, and every service has it. */
function isBody(given: JsonValue): boolean {
  return isJsonObject(given) && Object.keys(given).some((key) => key.toLowerCase() === "name");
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

function endingOf(path: string): Format | undefined {
  if (path.endsWith(".json")) return "json";
  return path.endsWith(".hcl") ? "hcl" : undefined;
}

function formatOf(value: ReturnType<FlagValues["get"]>): Format | undefined {
  if (value === undefined || value === "") return undefined;
  if (value === "json" || value === "hcl") return value;
  throw new ConfigError("config: -config-format must be either 'hcl' or 'json'");
}

function texts(value: ReturnType<FlagValues["get"]>): readonly string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" ? value : [];
}
