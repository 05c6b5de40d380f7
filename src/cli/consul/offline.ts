import { createRealPlatform, type RealPlatform } from "../../lib/platform/index.ts";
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
      reportCommandError(error, errorPrefix, terminal),
    );
  };
}
