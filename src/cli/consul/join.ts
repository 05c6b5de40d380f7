import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, reportCommandError, withApiClient } from "../command-helpers.ts";

export const joinCommand: Command = {
  usage: "join [options] address ...",
  writes: true,
  argumentMessages: { missing: "At least one address to join must be specified.", showsHelp: true },
  help: "Joins a running agent to the cluster of an existing member. Succeeds if at least one address is reachable.",
  api: CLIENT_FLAGS,
  flags: [
    {
      name: "wan",
      kind: "bool",
      help: "Joins the WAN pool, which connects the servers of all datacenters.",
    },
  ],
  async run(flags, terminal) {
    return withApiClient({ flags, terminal, errorPrefix: "Error joining" }, async (client) => {
      let joined = 0;
      for (const address of flags.rest) {
        const segment = encodeURIComponent(address).replaceAll("%3A", ":");
        try {
          await client.ask("PUT", `/v1/agent/join/${segment}`, {
            query: flags.bool("wan") ? { wan: 1 } : {},
          });
          joined++;
        } catch (error) {
          reportCommandError(error, `Error joining address '${address}'`, terminal);
        }
      }
      if (joined === 0) return failCommand(terminal, "Failed to join any nodes.");
      terminal.print(`Successfully joined cluster by contacting ${joined} nodes.`);
      return 0;
    });
  },
};
