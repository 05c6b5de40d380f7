// A command that writes must not run if missing or ignored input would make the write differ from
// what the user asked for. These rules apply before any request.
import { getOwnEntry } from "../lib/util/objects.ts";
import { type CommandDeclaration, type CommandSyntax, parseUsage } from "./arguments.ts";
import { FlagSet, type FlagSpec, type FlagValue, type ParsedFlags } from "./flags.ts";
import { describeUnconfirmedRoot } from "./keys/whole-store.ts";
import { OPTION_RULES } from "./option-rules.ts";

/** Returns the flags for a command's handler. A write never relies on a stale read. */
export function createCommandFlags(command: CommandDeclaration, parsed: ParsedFlags): FlagSet {
  if (!command.writes) return new FlagSet(parsed);
  return new FlagSet(parsed, !command.createsFirstToken).without("stale");
}

/**
 * Returns an error message for an empty name, an overridden option, or a safeguard that has no
 * effect in this combination. `dashes` precede the name of an option in the message.
 */
export function describeIgnoredInput(
  command: CommandDeclaration,
  specs: readonly FlagSpec[],
  parsed: ParsedFlags,
  dashes: "-" | "--",
): string | undefined {
  if (!command.writes) return undefined;
  const syntax = parseUsage(command.usage);
  const [repeated] = parsed.overriding ?? [];
  if (repeated !== undefined)
    return `The option ${dashes}${repeated} takes one value. Specify it only once`;
  const empty = specs.find(
    ({ name, mayBeEmpty }) => !mayBeEmpty && hasEmptyValue(parsed.values.get(name)),
  );
  if (empty !== undefined)
    return `The option ${dashes}${empty.name} is empty. Give it a value, or omit it`;
  return (
    describeEmptyArgument(command, syntax, parsed) ??
    describeUnconfirmedRoot(syntax, parsed) ??
    describeIneffectiveOption(syntax, parsed, dashes)
  );
}

function hasEmptyValue(value: FlagValue | undefined): boolean {
  return typeof value === "object" ? value.includes("") : value === "";
}

/** Refuses the empty word that an unset shell variable leaves, which could select everything. */
function describeEmptyArgument(
  { mayBeEmpty }: CommandDeclaration,
  { placeholders, programIndex }: CommandSyntax,
  { rest }: ParsedFlags,
): string | undefined {
  const position = rest.slice(0, programIndex).indexOf("");
  const placeholder = placeholders[Math.min(position, placeholders.length - 1)];
  if (placeholder === undefined || placeholder === mayBeEmpty) return undefined;
  const advice = placeholder.includes("PREFIX") ? ". For all keys, use -all /" : "";
  return `The argument ${placeholder.replace(/[[\]]| ?\.\.\./g, "")} is empty${advice}`;
}

function describeIneffectiveOption(
  { name: command }: CommandSyntax,
  { values }: ParsedFlags,
  dashes: string,
): string | undefined {
  const isSet = (name: string): boolean => (values.get(name) ?? false) !== false;
  const rule = getOwnEntry(OPTION_RULES, command);
  const option = rule?.options.find(isSet);
  if (rule === undefined || option === undefined) return undefined;
  const { needs, excludes, loss } = rule;
  const subject = `The option ${dashes}${option}`;
  const conflict = excludes?.find(isSet);
  if (conflict !== undefined)
    return `${subject} has no effect with ${dashes}${conflict}, so ${loss}`;
  if (needs === undefined || isSet(needs)) return undefined;
  return `${subject} needs ${dashes}${needs}. Otherwise, ${loss}`;
}
