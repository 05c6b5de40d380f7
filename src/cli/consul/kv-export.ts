import { KvClient, type KvPair } from "../../api/client/index.ts";
import { indentJson, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { checkExport } from "../hidden-by-acls.ts";

export const kvExportCommand: Command = {
  usage: "kv export [options] [KEY_OR_PREFIX]",
  writes: false,
  help: "Prints all keys with the prefix as JSON, in the format that kv import accepts:\n\n    $ kvorum kv export config/ > config.json\n\nWith -format or -output-dir, exports only the values, in a form that kv apply accepts:\n\n    $ kvorum kv export -format=yaml config/ > config.yaml",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "allow-incomplete",
      kind: "bool",
      help: "Succeeds even if ACLs hide keys, and does not mark an empty export as incomplete.",
    },
    {
      name: "folder-markers",
      kind: "bool",
      help: 'With -format, prints each key that ends in / as the member "" of its folder.',
    },
    { name: "format", kind: "string", help: "Prints nested names and values: yaml or json-tree." },
    {
      name: "lists",
      kind: "string",
      help: "With -format, prints these keys as lists: numbered (name/0) or brackets (name[0]).",
    },
    NAMESPACE_FLAG,
    { name: "output-dir", kind: "string", help: "Writes one file for each key to a new folder." },
    {
      name: "require-complete",
      kind: "bool",
      help: "Fails if there are no keys.",
    },
  ],
  async run(flags, terminal) {
    for (const name of ["lists", "folder-markers"])
      if (flags.has(name) && !flags.has("format"))
        return failCommand(terminal, `Error! Use -${name} with -format=yaml or -format=json-tree`);
    if (flags.bool("require-complete") && flags.bool("allow-incomplete"))
      return failCommand(
        terminal,
        "Error! Use only one of -require-complete and -allow-incomplete",
      );
    if (flags.has("format") || flags.has("output-dir")) {
      const { exportTree } = await import("../keys/export-tree.ts");
      const context = { flags, terminal, errorPrefix: "Error" };
      return withApiClient(context, (client) => exportTree(client, context));
    }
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
        const isEmpty = last === undefined;
        await checkExport(client, prefix, isEmpty, { flags, terminal });
        terminal.print(isEmpty ? "[]" : `${last}\n]`);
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
