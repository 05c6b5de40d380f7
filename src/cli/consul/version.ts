import { asJsonObject, asString } from "../../lib/util/json.ts";
import { CONSUL_VERSION, KVORUM_VERSION } from "../../model/index.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";

/** Protocol versions supported by Consul 1.8.7. */
const PROTOCOL = { Default: 2, Min: 2, Max: 3 } as const;

export const versionCommand: Command = {
  usage: "version [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Prints the version of Kvorum and the version of Consul that it is compatible with.",
  api: CLIENT_FLAGS,
  flags: [
    {
      name: "agent",
      kind: "bool",
      help: "Prints the version of the running agent, instead of that of this program.",
    },
    {
      name: "format",
      kind: "string",
      value: "pretty|json",
      help: "Output format: pretty or json.",
    },
  ],
  async run(flags, terminal) {
    const format = flags.string("format", "pretty");
    if (format !== "pretty" && format !== "json")
      return failCommand(terminal, `Invalid format: ${format}: must be pretty or json`);
    if (!flags.bool("agent")) return printVersion(KVORUM_VERSION, format, terminal);
    const errorPrefix = "Error querying agent";
    return withApiClient({ flags, terminal, errorPrefix }, async (client) => {
      const response = await client.json("GET", "/v1/agent/version", { query: { kvorum: "" } });
      const version = asString(asJsonObject(response)["Kvorum"]);
      return version === ""
        ? failCommand(terminal, `${errorPrefix}: it reports no version of Kvorum`)
        : printVersion(escapeControlCharacters(version), format, terminal);
    });
  },
};

function printVersion(version: string, format: "pretty" | "json", terminal: Terminal): number {
  if (format === "json") {
    const consul = { Version: CONSUL_VERSION, Revision: "", Prerelease: "", RPC: PROTOCOL };
    terminal.print(JSON.stringify({ ...consul, Kvorum: version }, null, 3));
    return 0;
  }
  terminal.print(`Kvorum v${version}`);
  terminal.print(`Compatible with Consul v${CONSUL_VERSION}`);
  terminal.print(
    `Protocol ${PROTOCOL.Default} spoken by default, understands ${PROTOCOL.Min} to ${PROTOCOL.Max}\n`,
  );
  return 0;
}
