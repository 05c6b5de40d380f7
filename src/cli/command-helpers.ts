import { KvorumError } from "../lib/util/errors.ts";
import { FileError } from "../lib/util/file-error.ts";
import { indentJson, type JsonValue, writeJson } from "../lib/util/json.ts";
import type { AdvisingClient } from "./advising-client.ts";
import { createClientFromFlags } from "./api-flags.ts";
import { type Command, formatCommandHelp, type Terminal } from "./command.ts";
import type { FlagSet } from "./flags.ts";
import { wantsJson } from "./json-format.ts";

export interface CommandContext {
  readonly flags: FlagSet;
  readonly terminal: Terminal;
}

/** An error whose message already says which step of the command has failed. */
class StepError extends KvorumError {}

/**
 * Runs a task with an API client, then closes the client. On an operational error, prints the error
 * after the specified prefix and returns exit code 1.
 */
export async function withApiClient(
  { flags, terminal, errorPrefix }: CommandContext & { readonly errorPrefix: string },
  task: (client: AdvisingClient) => Promise<number>,
): Promise<number> {
  try {
    using client = await createClientFromFlags(flags, terminal).catch(
      failAs("Error connecting to Consul agent"),
    );
    return await task(client).catch((error: unknown) => {
      client.adviseOnFailure(error);
      throw error;
    });
  } catch (error) {
    return reportCommandError(error, errorPrefix, terminal);
  }
}

/** Builds the `run` function of a command that does all its work in `withApiClient`. */
export function runWithClient(
  errorPrefix: string,
  task: (client: AdvisingClient, flags: FlagSet, terminal: Terminal) => Promise<number>,
): Command["run"] {
  return (flags, terminal) =>
    withApiClient({ flags, terminal, errorPrefix }, (client) => task(client, flags, terminal));
}

/**
 * Returns a rejection handler for one step of a command. An operational error is printed with
 * `errorPrefix` instead of the command's default prefix.
 */
export function failAs(errorPrefix: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof KvorumError || error instanceof FileError)) throw error;
    throw new StepError("unavailable", `${errorPrefix}: ${error.message}`);
  };
}

/** Prints an operational error on one line and returns exit code 1. Rethrows any other error. */
export function reportCommandError(
  error: unknown,
  errorPrefix: string,
  terminal: Terminal,
): number {
  if (!(error instanceof KvorumError || error instanceof FileError)) throw error;
  terminal.error(error instanceof StepError ? error.message : `${errorPrefix}: ${error.message}`);
  return 1;
}

/** Prints a line to standard error and returns exit code 1. */
export function failCommand(terminal: Terminal, line: string): number {
  terminal.error(line);
  return 1;
}

/** Prints a usage error followed by the help text and returns exit code 1, as Consul does. */
export function failWithUsage(terminal: Terminal, command: Command, message: string): number {
  return failCommand(
    terminal,
    `${message === "" ? "" : `${message}\n\n`}${formatCommandHelp(command).trimEnd()}`,
  );
}

export function printJson(value: JsonValue, terminal: Terminal): void {
  terminal.print(indentJson(writeJson(value)));
}

/** Prints a result as JSON if the flags ask for that, or else its lines. Returns exit code 0. */
export function printResult(
  { flags, terminal }: CommandContext,
  json: JsonValue,
  lines: readonly string[],
): number {
  if (wantsJson(flags)) printJson(json, terminal);
  else for (const line of lines) terminal.print(line);
  return 0;
}
