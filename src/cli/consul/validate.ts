import {
  type ConfigOverride,
  loadConfig,
  localConfigFileSystem,
  localHostInfo,
} from "../../daemon/config/index.ts";
import { previewStart } from "../../daemon/lifecycle/index.ts";
import { createRealPlatform } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Command } from "../command.ts";
import { reportOfflineError } from "./offline.ts";

export const validateCommand: Command = {
  usage: "validate [options] FILE_OR_DIRECTORY...",
  writes: false,
  argumentMessages: { missing: "Must specify at least one config file or directory" },
  help: "Validates configuration files without starting an agent. Pass all files together, because a single file is rarely\na complete configuration. Fails if the agent would not start, and lists the upgrade steps that apply. On the\nagent's machine, it also reads the data directory and the files that the settings name.",
  flags: [
    {
      name: "config-format",
      kind: "string",
      help: "Parses all files as 'json' or 'hcl', regardless of their extension.",
    },
    { name: "quiet", kind: "bool", help: "Prints nothing if the configuration is valid." },
  ],
  async run(flags, terminal) {
    const values = new Map<string, string | readonly string[]>([["config-file", flags.rest]]);
    if (flags.has("config-format")) values.set("config-format", flags.string("config-format"));
    const readConfig = (override: ConfigOverride | undefined) =>
      loadConfig({ flags: values, files: localConfigFileSystem, host: localHostInfo, override });
    await using scope = new Scope();
    const write = (line: string): void => terminal.error(line.trimEnd());
    const platform = createRealPlatform(scope, { log: { level: "error", write } });
    try {
      const warnings = await previewStart({ platform, readConfig });
      if (flags.bool("quiet")) return 0;
      for (const warning of warnings) terminal.error(warning);
      terminal.print("Configuration is valid!");
      return 0;
    } catch (error) {
      return reportOfflineError(error, "Config validation failed", terminal);
    }
  },
};
