import { basename, resolve } from "node:path";
import type { Environment } from "../../api/client/index.ts";
import { PasswdUserDatabase } from "../../lib/platform/index.ts";
import { DEFAULT_DELIMITERS } from "../../lib/template/tokens.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import type { FileOptions } from "../output-file.ts";
import { listConnectionVariables } from "../tool-config/connection.ts";
import {
  applyEnvironmentRules,
  compileGlob,
  readEnvironmentRules,
} from "../tool-config/program-environment.ts";
import { locateProgram, prepareProgram } from "../tool-config/program-words.ts";
import { Settings } from "../tool-config/settings.ts";
import { NO_SIGNAL, type Wait } from "../tool-config/values.ts";
import { DEFAULT_HOOK_TIMEOUT_MS, type Hook } from "./hooks.ts";
import type { TemplateSource } from "./source.ts";

const NO_WAIT: Wait = { minMs: 0, maxMs: 0 };
/** Starts the words that follow without waiting for them, which is what a timeout of 0 means. */
const IN_BACKGROUND = ["/bin/sh", "-c", '"$@" &', "sh"];

export interface TemplateSpec {
  readonly source: TemplateSource;
  /** Empty only with `-dry`. */
  readonly destination: string;
  readonly file: FileOptions;
  readonly command: Hook | undefined;
  readonly wait: Wait;
  /** Whether the command exits if the template fails. */
  readonly isErrorFatal: boolean;
}

interface ProgramSpec {
  readonly words: readonly string[];
  readonly env: Environment;
  /** Whether a new file restarts or reloads the program. */
  readonly followsChanges: boolean;
}

export interface TemplateOptions {
  /** The name under which the process reports to its agent. */
  readonly name: string;
  /** The files of a group change together. */
  readonly groups: readonly (readonly TemplateSpec[])[];
  readonly program: ProgramSpec | undefined;
  readonly check: string | undefined;
  /** The variables of templates and checks. */
  readonly env: Environment;
  readonly isOnce: boolean;
  readonly isDry: boolean;
  readonly allowsEmpty: boolean;
  readonly allowsIncomplete: boolean;
}

interface SpecContext {
  readonly settings: Settings;
  readonly mode: number | undefined;
  readonly inherited: Environment;
  readonly connection: Environment;
}

export const TEMPLATE_FLAGS: readonly FlagSpec[] = [
  { name: "allow-empty", kind: "bool", help: "Lets a file become empty or blank." },
  {
    name: "allow-incomplete",
    kind: "bool",
    help: "Accepts a list of which ACLs hide a part.",
  },
  {
    name: "check",
    kind: "strings",
    value: "command",
    help: "Shell command that must accept each new file, whose path is in KVORUM_FILE.",
  },
  { name: "dry", kind: "bool", help: "Prints the files, and neither writes nor runs anything." },
  {
    name: "mode",
    kind: "strings",
    value: "octal",
    help: "Mode of the files that have no perms. By default, a file keeps its mode, and a new one gets 0600.",
  },
  {
    name: "name",
    kind: "string",
    help: "The name of this process in kv watchers. Defaults to the name of the first file.",
  },
  {
    name: "template",
    kind: "strings",
    value: "in:out[:command]",
    help: "Template, file to write, and shell command to run after a change. May be specified multiple times.",
  },
];

/** Rejects with `BadRequestError` if the flags or the settings are invalid. */
export async function parseTemplateOptions(
  flags: FlagSet,
  settings: Settings,
  inherited: Environment,
): Promise<TemplateOptions> {
  const isDry = flags.bool("dry");
  const check = getSharedOption(flags, "check");
  const connection = listConnectionVariables(settings, flags, inherited);
  const context = { settings, mode: parseMode(flags), inherited, connection };
  const parseAll = (blocks: readonly Settings[]): Promise<readonly TemplateSpec[]> =>
    Promise.all(blocks.map((block) => parseBlock(block, context)));
  const blockSpecs = await parseAll(settings.listBlocks("template"));
  const flagSpecs = await parseAll(flags.strings("template").map((text) => toBlock(text, isDry)));
  const specs = [...blockSpecs, ...flagSpecs];
  const program = parseProgram(context);
  if (specs.length === 0 && program === undefined)
    throw new BadRequestError("Name a template with -template=IN:OUT, or in a file of -config");
  checkDestinations(specs, isDry);
  if (flags.string("name") === "" && flags.has("name")) throw new BadRequestError("-name is empty");
  // A check must see all files as they will be.
  const groups = check === undefined ? [...blockSpecs.map((spec) => [spec]), flagSpecs] : [specs];
  return {
    name: flags.string("name") || basename(specs[0]?.destination ?? ""),
    groups: groups.filter((group) => group.length > 0),
    program: isDry ? undefined : program,
    check,
    env: { ...inherited, ...connection },
    isOnce: settings.get("once") === true,
    isDry,
    allowsEmpty: flags.bool("allow-empty"),
    allowsIncomplete: flags.bool("allow-incomplete"),
  };
}

/** Refuses a second value, which looks as if it belonged to one template, and an empty one. */
function getSharedOption(flags: FlagSet, name: string): string | undefined {
  const [value, ...others] = flags.strings(name);
  if (others.length > 0 || value?.trim() === "")
    throw new BadRequestError(
      `The option -${name} takes one value, which applies to all templates`,
    );
  return value;
}

function parseMode(flags: FlagSet): number | undefined {
  const mode = getSharedOption(flags, "mode");
  if (mode === undefined) return undefined;
  if (/^0?[0-7]{3}$/.test(mode)) return Number.parseInt(mode, 8);
  throw new BadRequestError("The option -mode needs three octal digits, such as 0644");
}

/** Translates a `-template` option into the block that means the same. */
function toBlock(text: string, isDry: boolean): Settings {
  const [source = "", destination = "", ...rest] = text.split(":");
  if (source === "" || (destination === "" && !isDry))
    throw new BadRequestError(`The option -template needs IN:OUT or IN:OUT:COMMAND, not "${text}"`);
  const block = new Settings();
  const command = rest.join(":");
  block.set("template.source", "string", source, "-template");
  block.set("template.destination", "string", destination, "-template");
  if (command !== "")
    block.set("template.command", "command", ["/bin/sh", "-c", command], "-template");
  return block;
}

async function parseBlock(block: Settings, context: SpecContext): Promise<TemplateSpec> {
  const { settings } = context;
  const ownWait = block.getWait("template.wait");
  return {
    source: parseSource(block, settings),
    destination: block.get("template.destination") ?? "",
    file: {
      mode: block.get("template.perms") || context.mode,
      ...(await findOwner(block)),
      keepsBackup: block.get("template.backup") ?? false,
      needsFolder: block.get("template.create_dest_dirs") === false,
    },
    command: parseCommand(block, context),
    wait: ownWait?.minMs ? ownWait : (settings.getWait("wait") ?? NO_WAIT),
    isErrorFatal:
      block.get("template.error_fatal") ?? settings.get("template_error_fatal") ?? false,
  };
}

function parseSource(block: Settings, settings: Settings): TemplateSource {
  const path = block.get("template.source") ?? "";
  const text = block.get("template.contents") ?? "";
  if ((path === "") === (text === ""))
    throw new BadRequestError("A template block needs either source or contents");
  const getDelimiter = (side: "left" | "right"): string =>
    block.get(`template.${side}_delimiter`) ||
    settings.get(`default_delimiters.${side}`) ||
    DEFAULT_DELIMITERS[side];
  return {
    name: path || `contents(${block.get("template.destination") ?? ""})`,
    text: text || undefined,
    delimiters: { left: getDelimiter("left"), right: getDelimiter("right") },
    requiresKeys: block.get("template.error_on_missing_key") ?? false,
    deniedFunctions: (block.get("template.function_denylist") ?? []).map(compileGlob),
    hasSandbox: Boolean(block.get("template.sandbox_path")),
  };
}

async function findOwner(block: Settings): Promise<Pick<FileOptions, "uid" | "gid">> {
  const accounts = new PasswdUserDatabase();
  const user = block.get("template.user");
  const group = block.get("template.group");
  return {
    uid: user ? (await accounts.find(user, [])).uid : block.get("template.uid"),
    gid: group ? (await accounts.find(`0:${group}`, [])).gid : block.get("template.gid"),
  };
}

function parseCommand(block: Settings, { inherited, connection }: SpecContext): Hook | undefined {
  const words = block.get("template.exec.command") ?? block.get("template.command") ?? [];
  if (words.length === 0) return undefined;
  const rules = readEnvironmentRules(block, "template.exec.env");
  const timeoutMs = block.get("template.exec.timeout") ?? block.get("template.command_timeout");
  return {
    words: [...(timeoutMs === 0 ? IN_BACKGROUND : []), ...locateProgram(words, inherited)],
    env: applyEnvironmentRules(rules, inherited, connection),
    timeoutMs: timeoutMs || DEFAULT_HOOK_TIMEOUT_MS,
  };
}

function parseProgram({ settings, inherited, connection }: SpecContext): ProgramSpec | undefined {
  const words = settings.get("exec.command") ?? [];
  if (words.length === 0) return undefined;
  return {
    words: prepareProgram(words, inherited),
    env: applyEnvironmentRules(readEnvironmentRules(settings, "exec.env"), inherited, connection),
    followsChanges: settings.get("exec.reload_signal") !== NO_SIGNAL,
  };
}

function checkDestinations(specs: readonly TemplateSpec[], isDry: boolean): void {
  const taken = new Set(specs.map(({ source }) => resolve(source.name)));
  for (const { source, destination } of specs) {
    if (destination === "" && isDry) continue;
    if (destination === "")
      throw new BadRequestError(`The template block of ${source.name} needs a destination`);
    if (taken.has(resolve(destination)))
      throw new BadRequestError(`${destination} is also a template, or another template's file`);
    taken.add(resolve(destination));
  }
}
