import {
  planRecovery,
  type RecoveryOptions,
  type RecoveryPlan,
  recoverCluster,
  recoverFromSnapshot,
} from "../../daemon/roles/index.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import { runOffline } from "./offline.ts";

export const raftRecoverCommand: Command = {
  usage: "operator raft recover -data-dir=PATH [options]",
  help: "Recovers a cluster that has permanently lost its quorum by turning one stopped server into a single-server cluster. Writes\nthat were not replicated to this server are lost. Without -yes, it only prints the plan. Afterward, join the other servers with\nempty data directories. (To recover several servers together, create raft/peers.json as described in raft/peers.info.)",
  flags: [
    {
      name: "address",
      kind: "string",
      help: "New address of this server, as ip:port. Defaults to its last address.",
    },
    {
      name: "data-dir",
      kind: "string",
      help: "Data directory of the server, which must be stopped.",
    },
    {
      name: "data-key-file",
      kind: "string",
      help: "File that contains the data directory's encryption key or the swarm's unlock key.",
    },
    {
      name: "snapshot",
      kind: "string",
      help: "Takes the data from this snapshot file, such as that of `salvage`, and sets the server's own aside.",
    },
    { name: "yes", kind: "bool", help: "Performs the recovery instead of only printing the plan." },
  ],
  run: runOffline("Error recovering", async (platform, flags, terminal) => {
    const directory = flags.string("data-dir", flags.rest[0] ?? "");
    if (directory === "") return failCommand(terminal, "Error recovering: -data-dir is required");
    const options: RecoveryOptions = {
      platform,
      directory,
      address: flags.string("address"),
      keyFile: flags.string("data-key-file"),
    };
    const confirm = (plan: RecoveryPlan): boolean => {
      printPlan(plan, directory, terminal);
      return flags.bool("yes");
    };
    const snapshot = flags.string("snapshot");
    if (snapshot !== "") await recoverFromSnapshot(options, snapshot, confirm);
    else if (confirm(await planRecovery(options))) await recoverCluster(options);
    if (!flags.bool("yes")) {
      terminal.print(
        "\nNothing was changed. Run the command again with -yes to perform the recovery.",
      );
      return 1;
    }
    const next = snapshot === "" ? "add the others with empty data directories" : "the others";
    terminal.print(`\nDone. Start this server, then ${next}.`);
    return 0;
  }),
};

function printPlan(
  { id, before, after, lastIndex, lastTerm, losses }: RecoveryPlan,
  directory: string,
  terminal: Terminal,
): void {
  terminal.print(
    `Server ${id} in ${directory}; its last entry is ${lastIndex} of term ${lastTerm}.`,
  );
  terminal.print("\nServers now:");
  for (const server of before)
    terminal.print(`    ${server.name} ${server.address} ${server.suffrage} ${server.id}`);
  terminal.print("Servers afterwards:");
  for (const server of after)
    terminal.print(`    ${server.name} ${server.address} ${server.suffrage} ${server.id}`);
  terminal.print("\nWhat is lost:");
  for (const loss of losses) terminal.print(`    ${loss}`);
}
