import type { Environment } from "../api/client/index.ts";
import { FlagError, FlagSet, type FlagSpec, HelpRequest, parseFlags } from "./flags.ts";
import { dropUnknownFormat, LENIENT_FORMAT_FLAG } from "./json-format.ts";
import { compareFlagsByName, formatFlagList, formatHelpText } from "./usage.ts";

/** Signals that stop a long-running command. */
export type InterruptSignal = "SIGINT" | "SIGTERM" | "SIGQUIT" | "SIGHUP";

/** A command's input and output: the process's standard streams in production, buffers in tests. */
export interface Terminal {
  readonly env: Environment;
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

export interface Command {
  /** The text that follows `Usage: kvorum`. */
  readonly usage: string;
  readonly help: string;
  /** HTTP API connection flags, listed in a separate section of the help. */
  readonly api?: readonly FlagSpec[];
  readonly flags?: readonly FlagSpec[];
  /**
   * Formats an extra line for a flag error. The line is printed after the error message and the
   * list of valid flags.
   */
  readonly formatFlagError?: (message: string) => string;
  /** The exit code of a flag error, if it is not 1. */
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
  let flags: FlagSet;
  try {
    flags = new FlagSet(parseFlags(specs, args));
  } catch (error) {
    if (error instanceof HelpRequest) {
      terminal.write(formatCommandHelp(command));
      return 0;
    }
    if (!(error instanceof FlagError)) throw error;
    terminal.error(error.message);
    terminal.error(formatFlagList(specs));
    if (command.formatFlagError !== undefined)
      terminal.error(command.formatFlagError(error.message));
    return command.flagErrorExitCode ?? 1;
  }
  if (own.includes(LENIENT_FORMAT_FLAG)) flags = dropUnknownFormat(flags, terminal.error);
  return command.run(flags, terminal);
}

/** Formats a command's help text. */
export function formatCommandHelp({ usage, help, api = [], flags = [] }: Command): string {
  return formatHelpText(usage, help, [
    { title: "HTTP API Options", flags: [...api].sort(compareFlagsByName) },
    { title: "Command Options", flags: [...flags].sort(compareFlagsByName) },
  ]);
}
