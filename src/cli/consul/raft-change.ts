import { isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, runWithClient, withApiClient } from "../command-helpers.ts";

export const removePeerCommand: Command = {
  usage: "operator raft remove-peer [options]",
  writes: true,
  help: 'Removes a server from the Raft configuration by address or ID. Use it for permanently lost servers. To remove a running\nserver, run "kvorum leave" on it.',
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "address", kind: "string", help: "Address of the server, as ip:port." },
    { name: "id", kind: "string", help: "ID of the server." },
  ],
  async run(flags, terminal) {
    const address = flags.string("address");
    const id = flags.string("id");
    if (address === "" && id === "")
      return failCommand(
        terminal,
        "Error removing peer: an address or id is required for the peer to remove",
      );
    if (address !== "" && id !== "")
      return failCommand(terminal, "Error removing peer: cannot give both an address and id");
    return withApiClient(
      { flags, terminal, errorPrefix: "Error removing peer" },
      async (client) => {
        await client.ask("DELETE", "/v1/operator/raft/peer", {
          query: id === "" ? { address } : { id },
        });
        terminal.print(
          id === ""
            ? `Removed peer with address ${JSON.stringify(address)}`
            : `Removed peer with id ${JSON.stringify(id)}`,
        );
        return 0;
      },
    );
  },
};

export const addPeerCommand: Command = {
  usage: "operator raft add-peer [options] [IP:PORT]",
  writes: true,
  argumentFlag: "address",
  help: "Adds a server by its address and server port (8300). It becomes a voter once it has caught up and remained stable.\nIts Raft log must be empty or belong to this cluster.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [{ name: "address", kind: "string", help: "Address of the server, as ip:port." }],
  async run(flags, terminal) {
    const address = flags.string("address", flags.rest[0] ?? "");
    if (address === "")
      return failCommand(terminal, "Error adding peer: the address of the server is required");
    return withApiClient({ flags, terminal, errorPrefix: "Error adding peer" }, async (client) => {
      const response = await client.json("PUT", "/v1/operator/kvorum/server", {
        query: { address },
      });
      terminal.print(
        `Added peer ${JSON.stringify(address)} with id ${JSON.stringify(isJsonObject(response) ? String(response["ID"]) : "")}`,
      );
      return 0;
    });
  },
};

export const transferLeaderCommand: Command = {
  usage: "operator raft transfer-leader [options]",
  writes: true,
  help: "Transfers leadership to another server. No write is lost.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "id",
      kind: "string",
      help: "ID of the new leader. Defaults to the most up-to-date server.",
    },
  ],
  run: runWithClient("Error transferring leadership", async (client, flags, terminal) => {
    const id = flags.string("id");
    await client.ask("PUT", "/v1/operator/kvorum/transfer-leader", {
      query: id === "" ? {} : { id },
    });
    terminal.print("Leadership transferred");
    return 0;
  }),
};
