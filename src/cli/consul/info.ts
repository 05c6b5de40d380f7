import { isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { withApiClient } from "../command-helpers.ts";

export const infoCommand: Command = {
  usage: "info [options]",
  help: "Shows statistics for a running agent.",
  api: CLIENT_FLAGS,
  run: (flags, terminal) =>
    withApiClient({ flags, terminal, errorPrefix: "Error querying agent" }, async (client) => {
      const self = await client.json("GET", "/v1/agent/self");
      const stats = isJsonObject(self) ? self["Stats"] : undefined;
      if (!isJsonObject(stats)) {
        terminal.error("Agent response missing 'Stats'");
        return 1;
      }
      for (const section of Object.keys(stats).sort()) {
        terminal.print(`${section}:`);
        const values = stats[section];
        if (isJsonObject(values))
          for (const name of Object.keys(values).sort())
            terminal.print(`\t${name} = ${String(values[name])}`);
      }
      return 0;
    }),
};
