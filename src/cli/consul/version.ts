import { CONSUL_VERSION, KVORUM_VERSION } from "../../model/index.ts";
import type { Command } from "../command.ts";
import { failCommand } from "../command-helpers.ts";

/** Protocol versions supported by Consul 1.8.7. */
const PROTOCOL = { Default: 2, Min: 2, Max: 3 } as const;

export const versionCommand: Command = {
  usage: "version [options]",
  help: "Prints the version of Kvorum and the version of Consul that it is compatible with.",
  flags: [
    {
      name: "format",
      kind: "string",
      value: "pretty|json",
      help: "Output format: pretty or json.",
    },
  ],
  async run(flags, terminal) {
    const format = flags.string("format", "pretty");
    if (format === "json") {
      terminal.print(
        JSON.stringify(
          {
            Version: CONSUL_VERSION,
            Revision: "",
            Prerelease: "",
            RPC: PROTOCOL,
            Kvorum: KVORUM_VERSION,
          },
          null,
          3,
        ),
      );
      return 0;
    }
    if (format !== "pretty")
      return failCommand(terminal, `Invalid format: ${format}: must be pretty or json`);
    terminal.print(`Kvorum v${KVORUM_VERSION}`);
    terminal.print(`Compatible with Consul v${CONSUL_VERSION}`);
    terminal.print(
      `Protocol ${PROTOCOL.Default} spoken by default, understands ${PROTOCOL.Min} to ${PROTOCOL.Max}\n`,
    );
    return 0;
  },
};
