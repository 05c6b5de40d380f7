import { asJsonObject, asJsonObjects } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, runWithClient } from "../command-helpers.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";

export const listPeersCommand: Command = {
  usage: "operator raft list-peers [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Lists the cluster's servers with their leader and voter status.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient(
    "Error getting peers: Failed to retrieve raft configuration",
    async (client, flags, terminal) => {
      const response = await client.json("GET", "/v1/operator/raft/configuration", {
        query: client.readQuery,
      });
      const servers = asJsonObjects(asJsonObject(response)["Servers"]);
      const rows = servers.map((server) => [
        String(server["Node"] ?? ""),
        String(server["ID"] ?? ""),
        String(server["Address"] ?? ""),
        server["Leader"] === true ? "leader" : "follower",
        String(server["Voter"] === true),
        String(server["ProtocolVersion"] ?? "") || "<=1",
      ]);
      const header = ["Node", "ID", "Address", "State", "Voter", "RaftProtocol"];
      return printResult({ flags, terminal }, servers, [formatColumns([header, ...rows])]);
    },
  ),
};
