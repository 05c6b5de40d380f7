import { isJsonArray } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, withApiClient } from "../command-helpers.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";

export const catalogDatacentersCommand: Command = {
  usage: "catalog datacenters [options]",
  writes: false,
  help: "Lists the known datacenters, nearest first.\n\n    $ kvorum catalog datacenters",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  async run(flags, terminal) {
    return withApiClient(
      { flags, terminal, errorPrefix: "Error listing datacenters" },
      async (client) => {
        const datacenters = await client.json("GET", "/v1/catalog/datacenters");
        const names = isJsonArray(datacenters) ? datacenters.map(String) : [];
        return printResult({ flags, terminal }, datacenters, names);
      },
    );
  },
};
