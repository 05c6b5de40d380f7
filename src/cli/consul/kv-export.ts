import { KvClient } from "../../api/client/index.ts";
import { indentJson, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, formatTooManyArgsError, withApiClient } from "../command-helpers.ts";

export const kvExportCommand: Command = {
  usage: "kv export [options] [KEY_OR_PREFIX]",
  help: "Prints all keys with the prefix as JSON, in the format that kv import accepts:\n\n    $ kvorum kv export config/ > config.json",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [NAMESPACE_FLAG],
  async run(flags, terminal) {
    if (flags.rest.length > 1) return failCommand(terminal, formatTooManyArgsError(flags, "1"));
    const prefix = (flags.rest[0] ?? "").replace(/^\//, "");
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      async (client) => {
        const { value } = await new KvClient(client).list(prefix);
        const entries = value.map((pair) => ({
          key: pair.key,
          flags: pair.flags,
          value: pair.value.toString("base64"),
        }));
        terminal.print(indentJson(writeJson(entries), "\t"));
        return 0;
      },
    );
  },
};
