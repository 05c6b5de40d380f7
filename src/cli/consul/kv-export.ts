import { KvClient, type KvPair } from "../../api/client/index.ts";
import { indentJson, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, formatTooManyArgsError, withApiClient } from "../command-helpers.ts";
import { explainEmptyPrefix } from "../hidden-by-acls.ts";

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
        // The latest entry is held back until it is known whether a comma follows it.
        let last: string | undefined;
        for await (const pairs of new KvClient(client).streamList(prefix, { expiry: true })) {
          const lines: string[] = [];
          for (const pair of pairs) {
            lines.push(last === undefined ? "[" : `${last},`);
            last = formatEntry(pair);
          }
          if (lines.length > 0) terminal.print(lines.join("\n"));
        }
        terminal.print(last === undefined ? "[]" : `${last}\n]`);
        if (last === undefined) await explainEmptyPrefix(client, terminal, prefix);
        return 0;
      },
    );
  },
};

function formatEntry({ key, flags, value, expiresAfter }: KvPair): string {
  const lifetime = expiresAfter === undefined ? {} : { expiresAfter };
  const json = writeJson({ key, flags, value: value.toString("base64"), ...lifetime });
  return `\t${indentJson(json, "\t", { depth: 1 })}`;
}
