// Merges configuration files and options into settings, by the rules of consul-template.
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Environment } from "../../api/client/index.ts";
import { HclError, hclTokens, parseHcl } from "../../lib/hcl/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { toFileError } from "../../lib/util/file-error.ts";
import { getOwnEntry, isRecord } from "../../lib/util/objects.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { isDirectory, readFileUpTo } from "../input.ts";
import { findSetting, Settings } from "./settings.ts";
import { ALIASES, NEEDS_VAULT, SETTINGS, type Setting, type Tool } from "./table.ts";

const MAX_FILE_BYTES = 4 * 1024 * 1024;
/** Holds the text of a configuration for consul-template, which applies after the files. */
export const INLINE_CONFIG_VARIABLE = "CT_LOCAL_CONFIG";
const TOOL_NAMES = { template: "consul-template", env: "envconsul" } as const;
/** The form of an option, unless it takes any string. */
const FLAG_FORMS: Partial<Record<Setting["type"], Pick<FlagSpec, "kind" | "value">>> = {
  bool: { kind: "bool" },
  list: { kind: "strings" },
  command: { kind: "string", value: "command" },
  duration: { kind: "string", value: "duration" },
  signal: { kind: "string", value: "signal" },
  wait: { kind: "string", value: "min[:max]" },
};

const MODE_FLAGS: readonly FlagSpec[] = [
  { name: "parse-only", kind: "bool", help: "Checks the settings and any templates, and exits." },
  { name: "version", kind: "bool", help: "Prints the version." },
  { name: "v", kind: "bool", into: "version", help: "Same as -version." },
];

interface Origin {
  readonly tool: Tool;
  /** The file or variable, for messages. */
  readonly name: string;
}

/** Lists `-config`, and the options that the table gives a command. */
export function listToolFlags(tool: Tool): readonly FlagSpec[] {
  const config: FlagSpec = {
    name: "config",
    kind: "strings",
    value: "path",
    help: `Configuration file of ${TOOL_NAMES[tool]}, or a directory of them. Can be repeated. Later files win, and options win over files.`,
  };
  const specs = listSettings(tool).flatMap(([, { type, flags, help, variable }]) => {
    const form = FLAG_FORMS[type] ?? { kind: "string" as const };
    const isPassedOn = variable !== undefined && tool === "template";
    const otherHelp = isPassedOn ? `Sets ${variable} for commands.` : "Has no effect.";
    return (flags?.split(" ") ?? []).map((name, at, [first = name]): FlagSpec => {
      if (help === undefined || at === 0) return { name, ...form, help: help ?? otherHelp };
      return { name, ...form, into: first, help: `Same as -${first}.` };
    });
  });
  return [config, ...MODE_FLAGS, ...specs];
}

/** Rejects with `BadRequestError` or `FileError`. */
export async function loadSettings(
  tool: Tool,
  flags: FlagSet,
  env: Environment,
): Promise<Settings> {
  const settings = new Settings();
  for (const root of flags.strings("config"))
    for (const name of (await isDirectory(root)) ? await listFiles(root) : [root]) {
      const text = decodeText(await readFileUpTo(name, MAX_FILE_BYTES), name);
      mergeText(settings, text, { tool, name });
    }
  if (tool === "template")
    mergeText(settings, env[INLINE_CONFIG_VARIABLE] ?? "", { tool, name: INLINE_CONFIG_VARIABLE });
  for (const [path, { type, flags: names = "" }] of listSettings(tool)) {
    const [name = ""] = names.split(" ");
    if (flags.has(name) && type !== "ignored" && type !== "blocks")
      settings.set(path, type, flags.values.get(name), `-${name}`);
  }
  return settings;
}

function listSettings(tool: Tool): readonly (readonly [string, Setting])[] {
  return Object.entries<Setting>(SETTINGS).filter(([path]) => belongsTo(tool, path));
}

function belongsTo(tool: Tool, path: string): boolean {
  const [block = ""] = path.split(".");
  return (findSetting(path)?.only ?? findSetting(block)?.only ?? tool) === tool;
}

/** Lists all files below a directory in lexical order, whatever their extensions. */
async function listFiles(directory: string): Promise<readonly string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
    throw toFileError(error, "open", directory);
  });
  const files: string[] = [];
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = join(directory, entry.name);
    files.push(...(entry.isDirectory() ? await listFiles(path) : [path]));
  }
  return files;
}

function mergeText(settings: Settings, text: string, origin: Origin): void {
  try {
    mergeBlock(settings, parseHcl(convertOctalNumbers(text)), "", origin);
  } catch (error) {
    if (!(error instanceof HclError)) throw error;
    throw new BadRequestError(`${origin.name}: ${error.message}`);
  }
}

/** Rewrites `perms = 0600` in decimal, because the parser ignores a leading zero. */
function convertOctalNumbers(text: string): string {
  const lines = text.split("\n");
  for (const { kind, raw, line, column } of hclTokens(text)) {
    if (kind !== "number" || !/^0[0-7]+$/.test(raw)) continue;
    const old = lines[line - 1] ?? "";
    const decimal = String(Number.parseInt(raw, 8)).padEnd(raw.length);
    lines[line - 1] = old.slice(0, column - 1) + decimal + old.slice(column - 1 + raw.length);
  }
  return lines.join("\n");
}

function mergeBlock(settings: Settings, block: unknown, prefix: string, origin: Origin): void {
  for (const [key, value] of Object.entries(isRecord(block) ? block : {})) {
    const written = prefix + key.toLowerCase();
    const isAddress = written === "consul" && typeof value === "string";
    const path = isAddress ? "consul.address" : (getOwnEntry(ALIASES, written) ?? written);
    mergeValue(settings, path, value, origin);
  }
}

function mergeValue(settings: Settings, path: string, value: unknown, origin: Origin): void {
  const subject = `${origin.name}: the setting ${path}`;
  const type = findSetting(path)?.type;
  const blocks = Array.isArray(value) && value.every(isRecord) ? value : undefined;
  const hasMembers = Object.keys(SETTINGS).some((other) => other.startsWith(`${path}.`));
  if (path === "secret") throw new BadRequestError(`${subject} ${NEEDS_VAULT}`);
  if (!belongsTo(origin.tool, path))
    throw new BadRequestError(`${subject} does not apply to kvorum ${origin.tool}`);
  if (blocks !== undefined && type === "blocks")
    for (const block of blocks) mergeBlock(settings.addBlock(path), block, `${path}.`, origin);
  // Of a block that one file repeats, both tools read only the last.
  else if (blocks !== undefined && hasMembers)
    mergeBlock(settings, blocks.at(-1), `${path}.`, origin);
  else if (type !== undefined && type !== "ignored" && type !== "blocks")
    settings.set(path, type, value, subject);
  else if (!isIgnored(path))
    throw new BadRequestError(`${subject} ${hasMembers ? "must be a block" : "is not supported"}`);
}

function isIgnored(path: string): boolean {
  if (findSetting(path)?.type === "ignored") return true;
  return path.includes(".") && isIgnored(path.slice(0, path.lastIndexOf(".")));
}
