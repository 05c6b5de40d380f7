import { type ClusterLoad, LOAD_GROUPS, type LoadGroup, type LoadRow } from "../../model/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";

const HEADINGS: Readonly<Record<LoadGroup, string>> = {
  Tokens: "Token",
  Agents: "Agent",
  Prefixes: "Key prefix",
  Services: "Service",
};

export const loadCommand: Command = {
  usage: "operator load [options]",
  writes: false,
  help: "Lists the tokens, agents, key prefixes and services with the most calls to the servers in the last minute, and those with the most open watches. Tokens are shown by accessor ID.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS.filter(({ name }) => name === "datacenter")],
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient("Error querying the load", async (client, flags, terminal) => {
    const { body } = await client.ask("GET", "/v1/operator/kvorum/load", {
      query: client.readQuery,
    });
    const load = JSON.parse(body.toString("utf8"));
    return printResult({ flags, terminal }, load, formatLoad(load));
  }),
};

function formatLoad(load: ClusterLoad): readonly string[] {
  const rows = LOAD_GROUPS.filter((group) => load[group].length > 0).flatMap((group) => [
    [],
    [HEADINGS[group], "Reads/s", "Writes/s", "Watches"],
    ...load[group].map((row) => formatRow(group, row)),
  ]);
  return [
    formatColumns(rows.slice(1)),
    ...load.Unreported.map(
      (address) =>
        `\nThe server at ${escapeToSingleLine(address)} did not report, so its calls are missing.`,
    ),
    ...(load.Partial
      ? ["\nACLs hide some rows. They need acl:read, node:read, key:read or service:read."]
      : []),
  ];
}

function formatRow(
  group: LoadGroup,
  { Name, Description, Reads, Writes, Watches }: LoadRow,
): readonly string[] {
  const name = Name || (group === "Prefixes" ? "(top level)" : "(unknown)");
  const label = escapeToSingleLine(Description ? `${name} (${Description})` : name);
  return [label, Reads.toFixed(1), Writes.toFixed(1), `${Watches}`];
}
