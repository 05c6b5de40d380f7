import { isJsonArray, isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { withApiClient } from "../command-helpers.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";
import { formatColumns } from "../table.ts";
import { printJson } from "./acl/format.ts";

export const listPeersCommand: Command = {
  usage: "operator raft list-peers [options]",
  help: "Lists the cluster's servers with their leader and voter status.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  run: (flags, terminal) =>
    withApiClient(
      {
        flags,
        terminal,
        errorPrefix: "Error getting peers: Failed to retrieve raft configuration",
      },
      async (client) => {
        const response = await client.json("GET", "/v1/operator/raft/configuration", {
          query: client.readQuery,
        });
        const servers =
          isJsonObject(response) && isJsonArray(response["Servers"])
            ? response["Servers"].filter(isJsonObject)
            : [];
        if (wantsJson(flags)) {
          printJson(servers, terminal);
          return 0;
        }
        const rows = servers.map((server) => [
          String(server["Node"] ?? ""),
          String(server["ID"] ?? ""),
          String(server["Address"] ?? ""),
          server["Leader"] === true ? "leader" : "follower",
          String(server["Voter"] === true),
          String(server["ProtocolVersion"] ?? "") || "<=1",
        ]);
        terminal.print(
          formatColumns([["Node", "ID", "Address", "State", "Voter", "RaftProtocol"], ...rows]),
        );
        return 0;
      },
    ),
};
