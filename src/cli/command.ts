import type { Environment } from "../api/client/index.ts";
import {
  type CommandDeclaration,
  type CommandSyntax,
  describeMisplacedArguments,
  parseUsage,
} from "./arguments.ts";
import {
  FlagError,
  FlagSet,
  type FlagSpec,
  HelpRequest,
  type ParsedFlags,
  parseFlags,
  UnknownFlagError,
} from "./flags.ts";
import { createCommandFlags, describeIgnoredInput } from "./ignored-input.ts";
import { describeUnknownFormat, PRETTY_FORMAT_FLAG } from "./json-format.ts";
import { compareFlagsByName, formatFlagList, formatHelpText } from "./usage.ts";

/** Signals that stop a long-running command. */
export type InterruptSignal = "SIGINT" | "SIGTERM" | "SIGQUIT" | "SIGHUP";

/** A command's input and output: the process's standard streams in production, buffers in tests. */
export interface Terminal {
  readonly env: Environment;
  /** Whether standard output is a terminal, as opposed to a pipe or a file. */
  readonly isOutputTty?: boolean;
  /** Writes to standard output without adding a newline. */
  write(text: string | Uint8Array): void;
  /** Prints a line to standard output. */
  print(line: string): void;
  /** Prints a line to standard error. */
  error(line: string): void;
  /** Sets or clears a line that says what to do next. It is printed only if the command fails. */
  readonly advise?: (line: string | undefined) => void;
  /** Reads standard input until EOF. */
  input(): Promise<Buffer>;
  /** Registers a handler for interrupt signals. Dispose of the result to unregister it. */
  onInterrupt(run: (signal: InterruptSignal) => void): Disposable;
}

/** Runs a command with its parsed flags and returns the exit code. */
type CommandHandler = (flags: FlagSet, terminal: Terminal) => Promise<number>;

/** The wording of a command's argument errors, mostly for commands that must match Consul's. */
interface ArgumentMessages {
  /** Text that precedes the error. */
  readonly prefix?: string;
  readonly missing?: string;
  readonly formatTooMany?: (args: readonly string[]) => string;
  /** Whether the command's help follows the error. */
  readonly showsHelp?: boolean;
  /** Reports whether errors must not quote a stray argument, because it may be a secret. */
  readonly hidesStray?: (flags: FlagSet, terminal: Terminal) => boolean;
  /** A sentence that follows the error about a stray argument, and shows the correct usage. */
  readonly advice?: string;
}

export interface Command extends CommandDeclaration {
  readonly argumentMessages?: ArgumentMessages;
  /** A flag that replaces the command's argument. With this flag, the command takes none. */
  readonly argumentFlag?: string;
  /** Whether stray words cause only a warning. Set it if the command reads, and Consul ignores them. */
  readonly ignoresStrayWords?: true;
  readonly help: string;
  /** HTTP API connection flags, listed in a separate section of the help. */
  readonly api?: readonly FlagSpec[];
  readonly flags?: readonly FlagSpec[];
  /**
   * Formats an extra line for a flag error. The line is printed after the error message and the
   * list of valid flags.
   */
  readonly formatFlagError?: (message: string) => string;
  /** What to do instead of passing another tool's flag, by the name of that flag. */
  readonly foreignFlags?: ReadonlyMap<string, string>;
  /** The exit code of a flag or argument error, if it is not 1. */
  readonly flagErrorExitCode?: number;
  readonly run: CommandHandler;
}

/**
 * Parses the flags and runs the command. A help request prints to standard output and returns 0. A
 * flag error prints the error and the valid flags, and returns 1.
 */
export async function runCommand(
  command: Command,
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const api = command.api ?? [];
  const own = command.flags ?? [];
  const specs = [...api, ...own];
  let parsed: ParsedFlags;
  try {
    parsed = parseFlags(specs, args);
  } catch (error) {
    if (error instanceof HelpRequest) {
      terminal.write(formatCommandHelp(command));
      return 0;
    }
    if (!(error instanceof FlagError)) throw error;
    terminal.error(error.message);
    const remedy =
      error instanceof UnknownFlagError ? command.foreignFlags?.get(error.flag) : undefined;
    terminal.error(remedy ?? formatFlagList(specs));
    if (command.formatFlagError !== undefined)
      terminal.error(command.formatFlagError(error.message));
    return command.flagErrorExitCode ?? 1;
  }
  if (!checkArguments(command, parsed, terminal)) return command.flagErrorExitCode ?? 1;
  const flags = createCommandFlags(command, parsed);
  const dropped =
    describeIgnoredInput(command, specs, parsed, "-") ??
    (own.includes(PRETTY_FORMAT_FLAG) ? describeUnknownFormat(flags) : undefined);
  if (dropped !== undefined) {
    terminal.error(dropped);
    return command.flagErrorExitCode ?? 1;
  }
  return command.run(flags, terminal);
}

/** Reports missing or stray arguments and late options. Returns whether the command may run. */
function checkArguments(command: Command, parsed: ParsedFlags, terminal: Terminal): boolean {
  const { api = [], flags = [], argumentFlag, argumentMessages: messages = {} } = command;
  const declared = parseUsage(command.usage);
  const isReplaced = argumentFlag !== undefined && parsed.values.has(argumentFlag);
  const syntax = isReplaced ? { ...declared, maxCount: 0 } : declared;
  const printError = (message: string): void => {
    const help = messages.showsHelp ? `\n\n${formatCommandHelp(command).trimEnd()}` : "";
    terminal.error(`${messages.prefix ?? ""}${message}${help}`);
  };

  const missing = syntax.required.slice(parsed.rest.length);
  if (missing.length > 0) {
    const noun = missing.length === 1 ? "argument" : "arguments";
    printError(messages.missing ?? `Missing ${missing.join(" and ")} ${noun}`);
    return false;
  }

  const hidesStray = messages.hidesStray?.(new FlagSet(parsed), terminal);
  const misplaced = describeMisplacedArguments(syntax, [...api, ...flags], parsed, hidesStray);
  if (parsed.rest.length <= syntax.maxCount) {
    for (const sentence of misplaced) terminal.error(sentence);
    return misplaced.length === 0;
  }

  if (command.ignoresStrayWords) {
    terminal.error(`Warning: ${misplaced.join(" ")} The command runs without the extra words.`);
    return true;
  }
  const advice = messages.advice === undefined ? [] : [messages.advice];
  printError(messages.formatTooMany?.(parsed.rest) ?? formatTooMany(syntax, parsed.rest.length));
  terminal.error([...misplaced, ...advice].join(" "));
  return false;
}

/** Returns Consul's usual error message for too many arguments. */
function formatTooMany({ required, maxCount }: CommandSyntax, count: number): string {
  const isRange = required.length > 0 && required.length < maxCount;
  const expected = isRange ? `${required.length} or ${maxCount}` : maxCount;
  return `Too many arguments (expected ${expected}, got ${count})`;
}

/** Formats a command's help text. */
export function formatCommandHelp({ usage, help, api = [], flags = [] }: Command): string {
  return formatHelpText(usage, help, [
    { title: "HTTP API Options", flags: [...api].sort(compareFlagsByName) },
    { title: "Command Options", flags: [...flags].sort(compareFlagsByName) },
  ]);
}
