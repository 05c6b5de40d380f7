import { asJsonObject, isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, printResult, runWithClient } from "../command-helpers.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";

export const infoCommand: Command = {
  usage: "info [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Shows statistics for a running agent.",
  api: CLIENT_FLAGS,
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient("Error querying agent", async (client, flags, terminal) => {
    const { Stats } = asJsonObject(await client.json("GET", "/v1/agent/self"));
    if (!isJsonObject(Stats)) return failCommand(terminal, "Agent response missing 'Stats'");
    const lines: string[] = [];
    for (const section of Object.keys(Stats).sort()) {
      lines.push(`${section}:`);
      const values = asJsonObject(Stats[section]);
      for (const name of Object.keys(values).sort()) lines.push(`\t${name} = ${values[name]}`);
    }
    return printResult({ flags, terminal }, Stats, lines);
  }),
};
