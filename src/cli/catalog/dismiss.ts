import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";

export const servicesDismissCommand: Command = {
  usage: "services dismiss [options] NAME...",
  writes: true,
  argumentMessages: { missing: "Specify the name of a service." },
  help: 'Ends the problem "No instance left" of services that are no longer needed.\n\n    $ kvorum services dismiss payments',
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [],
  async run(flags, terminal) {
    const errorPrefix = "Error dismissing service";
    return withApiClient({ flags, terminal, errorPrefix }, async (client) => {
      let exitCode = 0;
      for (const service of flags.rest) {
        const wasLost = await client.json(
          "PUT",
          `/v1/catalog/dismiss/${encodeURIComponent(service)}`,
        );
        const name = escapeToSingleLine(service);
        if (wasLost === true) terminal.print(`Dismissed service: ${name}`);
        else
          exitCode = failCommand(
            terminal,
            `Service ${name} is not recorded as lost. Run "kvorum services ls" to check its name and instances.`,
          );
      }
      return exitCode;
    });
  },
};
