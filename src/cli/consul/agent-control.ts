import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { runWithClient, withApiClient } from "../command-helpers.ts";

export const leaveCommand: Command = {
  usage: "leave [options]",
  writes: true,
  argumentMessages: {
    formatTooMany: (args) => `Error found unexpected args: [${args.join(" ")}]`,
    advice: 'To remove another member, use "kvorum force-leave".',
  },
  help: "Gracefully removes an agent from its cluster and stops it.",
  api: CLIENT_FLAGS,
  async run(flags, terminal) {
    return withApiClient({ flags, terminal, errorPrefix: "Error leaving" }, async (client) => {
      await client.ask("PUT", "/v1/agent/leave");
      terminal.print("Graceful leave complete");
      return 0;
    });
  },
};

export const reloadCommand: Command = {
  usage: "reload [options]",
  writes: true,
  help: "Reloads an agent's configuration. This is equivalent to sending it SIGHUP.",
  api: CLIENT_FLAGS,
  run: runWithClient("Error reloading", async (client, _flags, terminal) => {
    const { headers } = await client.ask("PUT", "/v1/agent/reload");
    terminal.print("Configuration reload triggered");
    const pending = headers["x-kvorum-restart-required"];
    if (pending !== undefined)
      terminal.error(`These settings take effect only when the agent restarts: ${pending}`);
    return 0;
  }),
};
