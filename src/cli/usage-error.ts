import { type Command, formatCommandHelp, type Terminal } from "./command.ts";
import { failCommand } from "./command-helpers.ts";

/** Prints a usage error followed by the help text and returns exit code 1, as Consul does. */
export function failWithUsage(terminal: Terminal, command: Command, message: string): number {
  return failCommand(
    terminal,
    `${message === "" ? "" : `${message}\n\n`}${formatCommandHelp(command).trimEnd()}`,
  );
}
