import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { withApiClient } from "../command-helpers.ts";

const WRONG_ARGUMENT_COUNT = "A single node name must be specified to force leave.";

export const forceLeaveCommand: Command = {
  usage: "force-leave [options] name",
  writes: true,
  argumentMessages: {
    missing: WRONG_ARGUMENT_COUNT,
    formatTooMany: () => WRONG_ARGUMENT_COUNT,
    showsHelp: true,
  },
  help: "Removes a failed member from the cluster. Otherwise, the cluster tries to reconnect to it for 72 hours. If the member is\nstill alive, it rejoins automatically.",
  api: CLIENT_FLAGS,
  flags: [{ name: "prune", kind: "bool", help: "Also removes the member from the member list." }],
  async run(flags, terminal) {
    const [name = ""] = flags.rest;
    return withApiClient(
      { flags, terminal, errorPrefix: "Error force leaving" },
      async (client) => {
        await client.ask("PUT", `/v1/agent/force-leave/${encodeURIComponent(name)}`, {
          query: flags.bool("prune") ? { prune: 1 } : {},
        });
        return 0;
      },
    );
  },
};
