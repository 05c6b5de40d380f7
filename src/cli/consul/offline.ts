import { createRealPlatform, type RealPlatform } from "../../lib/platform/index.ts";
import { isAccessDenied } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Command, Terminal } from "../command.ts";
import { reportCommandError } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";

/** Wraps a command that works on local files. An operational error gives exit code 1. */
export function runOffline(
  errorPrefix: string,
  task: (platform: RealPlatform, flags: FlagSet, terminal: Terminal) => Promise<number>,
): Command["run"] {
  return async (flags, terminal) => {
    await using scope = new Scope();
    const platform = createRealPlatform(scope, {
      log: { level: "warn", write: (text) => terminal.error(text.trimEnd()) },
    });
    return await task(platform, flags, terminal).catch((error: unknown) =>
      reportOfflineError(error, errorPrefix, terminal),
    );
  };
}

/** Reports an error like `reportCommandError`, with the remedy for an agent's private files. */
export function reportOfflineError(
  error: unknown,
  errorPrefix: string,
  terminal: Terminal,
): number {
  const exitCode = reportCommandError(error, errorPrefix, terminal);
  if (isAccessDenied(error)) terminal.error("Run the command with sudo, or as the agent's user");
  return exitCode;
}
