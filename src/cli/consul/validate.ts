import { ConfigError, diskFiles, loadConfig, thisHost } from "../../daemon/config/index.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { refused } from "../asking.ts";
import type { Command } from "../command.ts";

export const validate: Command = {
  usage: "validate [options] FILE_OR_DIRECTORY...",
  help: `Checks configuration files as kvorum agent would, without starting it. Give it all files together, since single ones are seldom
valid.`,
  flags: [
    { name: "config-format", kind: "string", help: "Reads all files as 'json' or 'hcl', whatever their ending." },
    { name: "quiet", kind: "bool", help: "Prints nothing if they are valid." },
  ],
  async run(flags, terminal) {
    if (flags.rest.length === 0) return refused(terminal, "Must specify at least one config file or directory");
    const values = new Map<string, string | readonly string[]>([["config-file", flags.rest]]);
    if (flags.has("config-format")) values.set("config-format", flags.string("config-format"));
    try {
      const { warnings } = await loadConfig({ flags: values, files: diskFiles, host: thisHost });
      if (flags.bool("quiet")) return 0;
      for (const warning of warnings) terminal.error(warning);
      terminal.print("Configuration is valid!");
      return 0;
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof FileError)) throw error;
      return refused(terminal, `Config validation failed: ${error.message}`);
    }
  },
};
