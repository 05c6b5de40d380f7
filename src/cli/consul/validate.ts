import {
  ConfigError,
  loadConfig,
  localConfigFileSystem,
  localHostInfo,
  type RuntimeConfig,
} from "../../daemon/config/index.ts";
import {
  lacksCertificate,
  loadHttpsOptions,
  MISSING_CERTIFICATE_MESSAGE,
} from "../../daemon/roles/index.ts";
import { LocalFileSystem } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import type { Command } from "../command.ts";
import { failCommand } from "../command-helpers.ts";

export const validateCommand: Command = {
  usage: "validate [options] FILE_OR_DIRECTORY...",
  argumentMessages: { missing: "Must specify at least one config file or directory" },
  help: "Validates configuration files without starting an agent. Pass all files together, because a single file is rarely\na complete configuration.",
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
    try {
      const config = await loadConfig({
        flags: values,
        files: localConfigFileSystem,
        host: localHostInfo,
      });
      if (flags.bool("quiet")) return 0;
      for (const warning of [...config.warnings, ...(await checkHttpsFiles(config))])
        terminal.error(warning);
      terminal.print("Configuration is valid!");
      return 0;
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof FileError)) throw error;
      return failCommand(terminal, `Config validation failed: ${error.message}`);
    }
  },
};

/** Only warns, because a configuration is often validated on a machine without its certificates. */
async function checkHttpsFiles(config: RuntimeConfig): Promise<string[]> {
  if (lacksCertificate(config)) return [`Warning: ${MISSING_CERTIFICATE_MESSAGE}`];
  try {
    await loadHttpsOptions(config, new LocalFileSystem());
    return [];
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return [`An agent would fail to start HTTPS on this machine: ${error.message}`];
  }
}
