import { asJsonObject, type JsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, printResult, runWithClient, withApiClient } from "../command-helpers.ts";
import { JSON_FORMAT_FLAG, PRETTY_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";
import { toDisplayText } from "./acl/format.ts";

export const autopilotStateCommand: Command = {
  usage: "operator autopilot state [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Shows the leader, the voters and the health of each server.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [PRETTY_FORMAT_FLAG],
  run: runWithClient("Error querying Autopilot state", async (client, flags, terminal) => {
    const query = client.readQuery;
    const state = await client.json("GET", "/v1/operator/autopilot/state", { query });
    return printResult({ flags, terminal }, state, [formatAutopilotState(asJsonObject(state))]);
  }),
};

const SERVER_FIELDS = {
  Name: "Name",
  Address: "Address",
  Version: "Version",
  Status: "Status",
  "Node Type": "NodeType",
  "Node Status": "NodeStatus",
  Healthy: "Healthy",
  "Last Contact": "LastContact",
  "Last Term": "LastTerm",
  "Last Index": "LastIndex",
};

function formatAutopilotState(state: JsonObject): string {
  const summary = formatColumns([
    ["Healthy:", toDisplayText(state["Healthy"])],
    ["Failure Tolerance:", toDisplayText(state["FailureTolerance"])],
    ["Leader:", toDisplayText(state["Leader"])],
  ]);
  const voters = [state["Voters"]].flat().map((id) => `   ${toDisplayText(id)}`);
  const servers = Object.entries(asJsonObject(state["Servers"])).flatMap(([id, server]) => [
    `   ${id}`,
    formatColumns(
      Object.entries(SERVER_FIELDS).map(([label, field]) => [
        `      ${label}:`,
        toDisplayText(asJsonObject(server)[field]),
      ]),
    ),
  ]);
  return [summary, "Voters:", ...voters, "Servers:", ...servers].join("\n");
}

export const usageInstancesCommand: Command = {
  usage: "operator usage instances [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Counts the services and service instances in the catalog.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    JSON_FORMAT_FLAG,
    { name: "all-datacenters", kind: "bool", help: "Includes all datacenters." },
    { name: "billable", kind: "bool", help: "Prints only the counts of ordinary services." },
    { name: "connect", kind: "bool", help: "Prints only the counts of proxies and gateways." },
  ],
  async run(flags, terminal) {
    if (flags.bool("billable") && flags.bool("connect"))
      return failCommand(terminal, "Cannot specify both -billable and -connect");
    return withApiClient(
      { flags, terminal, errorPrefix: "Error fetching usage information" },
      async (client) => {
        const query = { ...client.readQuery, global: flags.bool("all-datacenters") };
        const { Usage } = asJsonObject(await client.json("GET", "/v1/operator/usage", { query }));
        const sections = [
          ...(flags.bool("connect") ? [] : [formatServiceCounts(asJsonObject(Usage))]),
          ...(flags.bool("billable") ? [] : [formatMeshCounts(asJsonObject(Usage))]),
        ];
        return printResult({ flags, terminal }, asJsonObject(Usage), [sections.join("\n\n")]);
      },
    );
  },
};

function formatServiceCounts(usage: JsonObject): string {
  const rows = Object.entries(usage).map(([datacenter, counts]) => {
    const { Services, BillableServiceInstances } = asJsonObject(counts);
    return [datacenter, toDisplayText(Services), toDisplayText(BillableServiceInstances)];
  });
  const total = rows.reduce((sum, [, , instances]) => sum + Number(instances), 0);
  const table = formatColumns([["Datacenter", "Services", "Service instances"], ...rows]);
  return `Billable Service Instances Total: ${total}\n${table}`;
}

function formatMeshCounts(usage: JsonObject): string {
  const rows = Object.entries(usage).flatMap(([datacenter, counts]) =>
    Object.entries(asJsonObject(asJsonObject(counts)["ConnectServiceInstances"])).map(
      ([kind, count]) => [datacenter, kind, toDisplayText(count)],
    ),
  );
  return `Connect Services\n${formatColumns([["Datacenter", "Type", "Service instances"], ...rows])}`;
}
