import { resolve } from "node:path";
import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";

/** As in consul-template, `-wait=MIN` waits for at most four times that long. */
const DEFAULT_MAX_WAIT_FACTOR = 4;

export interface TemplateSpec {
  readonly source: string;
  /** Empty only with `-dry`. */
  readonly destination: string;
  readonly command: string | undefined;
}

export interface TemplateOptions {
  readonly specs: readonly TemplateSpec[];
  readonly check: string | undefined;
  readonly mode: number | undefined;
  readonly wait: { readonly minMs: number; readonly maxMs: number };
  readonly isOnce: boolean;
  readonly isDry: boolean;
  readonly allowsEmpty: boolean;
  readonly allowsIncomplete: boolean;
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
    help: "Mode of the files. By default, a file keeps its mode, and a new one gets 0600.",
  },
  { name: "once", kind: "bool", help: "Exits after the first rendering." },
  {
    name: "template",
    kind: "strings",
    value: "in:out[:command]",
    help: "Template, file to write, and shell command to run after a change. May be specified multiple times.",
  },
  {
    name: "wait",
    kind: "string",
    value: "min[:max]",
    help: "Writes a change only after min without another one, or after max, which defaults to four times min.",
  },
];

/** Throws `BadRequestError` if the flags are invalid. */
export function parseTemplateOptions(flags: FlagSet): TemplateOptions {
  const isDry = flags.bool("dry");
  const specs = flags.strings("template").map((text) => parseSpec(text, isDry));
  if (specs.length === 0) throw new BadRequestError("Name a template with -template=IN:OUT");
  const taken = new Set(specs.map(({ source }) => resolve(source)));
  for (const { destination } of specs.filter((spec) => spec.destination !== "")) {
    if (taken.has(resolve(destination)))
      throw new BadRequestError(`${destination} is also a template, or another template's file`);
    taken.add(resolve(destination));
  }
  const mode = getSharedOption(flags, "mode");
  if (mode !== undefined && !/^0?[0-7]{3}$/.test(mode))
    throw new BadRequestError("The option -mode needs three octal digits, such as 0644");
  return {
    specs,
    check: getSharedOption(flags, "check"),
    mode: mode === undefined ? undefined : Number.parseInt(mode, 8),
    wait: parseWait(flags.string("wait", "0")),
    isOnce: flags.bool("once"),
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

function parseSpec(text: string, isDry: boolean): TemplateSpec {
  const [source = "", destination = "", ...command] = text.split(":");
  if (source === "" || (destination === "" && !isDry))
    throw new BadRequestError(`The option -template needs IN:OUT or IN:OUT:COMMAND, not "${text}"`);
  return { source, destination, command: command.join(":") || undefined };
}

function parseWait(text: string): TemplateOptions["wait"] {
  const bounds = text.split(":").map((part) => tryParseDurationMs(part.trim()) ?? Number.NaN);
  const [minMs = 0, maxMs = minMs * DEFAULT_MAX_WAIT_FACTOR] = bounds;
  if (bounds.length <= 2 && minMs >= 0 && maxMs >= minMs) return { minMs, maxMs };
  throw new BadRequestError("The option -wait needs MIN or MIN:MAX, such as 2s:10s");
}
