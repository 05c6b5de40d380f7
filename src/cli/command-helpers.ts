import type { Client } from "../api/client/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { FileError } from "../lib/util/file-error.ts";
import { createClientFromFlags } from "./api-flags.ts";
import type { Terminal } from "./command.ts";
import type { FlagSet } from "./flags.ts";

/**
 * Runs a task with an API client, then closes the client. On an operational error, prints the error
 * after the specified prefix and returns exit code 1.
 */
export async function withApiClient(
  {
    flags,
    terminal,
    errorPrefix,
  }: { readonly flags: FlagSet; readonly terminal: Terminal; readonly errorPrefix: string },
  task: (client: Client) => Promise<number>,
): Promise<number> {
  let client: Client;
  try {
    client = await createClientFromFlags(flags, terminal);
  } catch (error) {
    return reportCommandError(error, "Error connecting to Consul agent", terminal);
  }
  try {
    return await task(client);
  } catch (error) {
    return reportCommandError(error, errorPrefix, terminal);
  } finally {
    client[Symbol.dispose]();
  }
}

/** Prints an operational error on one line and returns exit code 1. Rethrows any other error. */
export function reportCommandError(
  error: unknown,
  errorPrefix: string,
  terminal: Terminal,
): number {
  if (!(error instanceof KvorumError || error instanceof FileError)) throw error;
  terminal.error(`${errorPrefix}: ${error.message}`);
  return 1;
}

/** Returns Consul's error message for too many arguments. */
export function formatTooManyArgsError(flags: FlagSet, expected: string): string {
  return `Too many arguments (expected ${expected}, got ${flags.rest.length})`;
}

/** Prints a line to standard error and returns exit code 1. */
export function failCommand(terminal: Terminal, line: string): number {
  terminal.error(line);
  return 1;
}
