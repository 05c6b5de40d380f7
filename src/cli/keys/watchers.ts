import { asJsonObjects, asString } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";

export const kvWatchersCommand: Command = {
  usage: "kv watchers [options] [PREFIX]",
  writes: false,
  help: "Lists the agent's change streams that cover any key under PREFIX, and the index up to which each was sent the changes. Blocking queries are not listed.",
  api: CLIENT_FLAGS,
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient("Error listing watchers", async (client, flags, terminal) => {
    const prefix = (flags.rest[0] ?? "").replace(/^\//, "");
    const overlaps = (name: string): boolean => name.startsWith(prefix) || prefix.startsWith(name);
    const all = asJsonObjects(await client.json("GET", "/v1/agent/watchers"));
    const watchers = all.filter(({ Kind, Name }) => Kind === "kv" && overlaps(asString(Name)));
    const rows = watchers.map(({ Name, Address, Index, Behind, UserAgent }) =>
      [Name || "/", Address || "-", Index, Behind ? "behind" : "current", UserAgent || "-"].map(
        (cell) => escapeToSingleLine(String(cell)),
      ),
    );
    const table = formatColumns([["Prefix", "Address", "Index", "State", "Client"], ...rows]);
    return printResult({ flags, terminal }, watchers, [table]);
  }),
};
