// Checks the positional arguments of every command against its usage line.
import { quoteGoString } from "../lib/util/encoding/go-quote.ts";
import type { FlagSpec, ParsedFlags } from "./flags.ts";

/** What every command declares about its command line, in Consul's and in Docker's syntax. */
export interface CommandDeclaration {
  /** The text that follows `Usage: kvorum`. It declares the arguments: see `parseUsage`. */
  readonly usage: string;
  /**
   * Whether the command line describes a change to a cluster, an agent or credentials. Such a
   * command does not run if a part of that description is missing or would be ignored.
   */
  readonly writes: boolean;
  /** The placeholder of an argument that may be empty, although the command writes. */
  readonly mayBeEmpty?: string;
  /** Whether the command needs no token because it creates one, so the token file may be empty. */
  readonly createsFirstToken?: true;
}

/** What a usage line declares. */
export interface CommandSyntax {
  /** The words that select the command, such as `kv put`. */
  readonly name: string;
  /** The placeholders of the arguments that must be present. */
  readonly required: readonly string[];
  /** The placeholders of all arguments, as they are spelled. */
  readonly placeholders: readonly string[];
  /** The maximum number of arguments, which is infinite if the last one repeats. */
  readonly maxCount: number;
  /** The position of the argument that starts another program's command line, if there is one. */
  readonly programIndex: number | undefined;
}

type OptionName = Pick<FlagSpec, "name"> & { readonly short?: string };

const HELP_OPTION: OptionName = { name: "help", short: "h" };

/**
 * Parses a usage line. The arguments follow `[options]`, or the command's name if there is no such
 * word. `[A]` is optional, and `A...` repeats. `COMMAND` or `child` starts the command line of
 * another program. If ` | ` separates several forms, the first one applies.
 */
export function parseUsage(usage: string): CommandSyntax {
  const [name = ""] = /^[a-z][a-z-]*( [a-z][a-z-]*)*/.exec(usage) ?? [];
  const [firstForm = ""] = usage.slice(name.length).split(" | ");
  const placeholders = firstForm.replace(/.*\[options\]/i, "").match(/\S+( \.\.\.)?/g) ?? [];
  const programIndex = placeholders.findIndex((word) => /\b(command|child)\b/i.test(word));
  return {
    name,
    placeholders,
    required: placeholders
      .filter((word) => !word.startsWith("["))
      .map((word) => word.replace(/ ?\.\.\.$/, "")),
    maxCount: firstForm.includes("...") ? Number.POSITIVE_INFINITY : placeholders.length,
    programIndex: programIndex === -1 ? undefined : programIndex,
  };
}

/**
 * Returns a sentence for the first stray argument, and for each option that was not parsed because
 * it follows an argument. The values of options are omitted, because they may be secrets.
 */
export function describeMisplacedArguments(
  { maxCount, programIndex }: CommandSyntax,
  options: readonly OptionName[],
  { rest, hasSeparator }: ParsedFlags,
  hidesStray = false,
): readonly string[] {
  const known = programIndex === undefined ? [...options, HELP_OPTION] : options;
  const isOption = (word: string): boolean => {
    const [, typed = ""] = /^--?([^=]+)/.exec(word) ?? [];
    return !hasSeparator && known.some(({ name, short }) => typed === name || typed === short);
  };
  // The options that follow the name of another program belong to that program.
  const ownWords = programIndex === undefined ? rest : rest.slice(0, programIndex + 1);
  const sentences = ownWords.flatMap((word) => {
    if (!isOption(word)) return [];
    const rule = `The option ${omitValue(word)} must come before the arguments.`;
    if (rest.length > maxCount) return [rule];
    return [`${rule} To use it as an argument, put -- before the arguments.`];
  });
  const stray = rest[maxCount];
  // A word that follows a late option may be that option's value.
  if (stray === undefined || rest.slice(0, maxCount + 1).some(isOption)) return sentences;
  const shown = hidesStray ? `at position ${maxCount + 1}` : quoteGoString(omitValue(stray));
  return [`Unexpected argument ${shown}.`, ...sentences];
}

function omitValue(word: string): string {
  return word.startsWith("-") ? word.replace(/=.*/s, "") : word;
}
