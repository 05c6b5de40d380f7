import { planRecovery, type RecoveryOptions, type RecoveryPlan, recoverCluster } from "../../daemon/roles/index.ts";
import { realPlatform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { refused } from "../asking.ts";
import type { Command, Terminal } from "../command.ts";

export const recoverCommand: Command = {
  usage: "operator raft recover -data-dir=PATH [options]",
  help: `Recovers a cluster that lost most of its servers for good: one stopped server becomes its only one, with the data in its log. Writes
that only the lost servers had are lost. Without -yes, only describes what would happen. Other servers then join with empty data
directories. (To recover several servers at once, write raft/peers.json; raft/peers.info beside it explains how.)`,
  flags: [
    { name: "address", kind: "string", help: "ip:port of this server from now on; its last address when not given." },
    { name: "data-dir", kind: "string", help: "Data directory of the server, which must be stopped." },
    { name: "data-key-file", kind: "string", help: "File with the key of an encrypted data directory, or with the swarm's unlock key." },
    { name: "yes", kind: "bool", help: "Recovers, instead of only describing it." },
  ],
  async run(flags, terminal) {
    const folder = flags.string("data-dir", flags.rest[0] ?? "");
    if (folder === "") return refused(terminal, "Error recovering: -data-dir is required");
    await using scope = new Scope();
    const platform = realPlatform(scope, { log: { level: "warn", write: (text) => terminal.error(text.trimEnd()) } });
    const options: RecoveryOptions = { platform, folder, address: flags.string("address"), keyFile: flags.string("data-key-file") };
    try {
      const plan = await planRecovery(options);
      printPlan(plan, folder, terminal);
      if (!flags.bool("yes")) {
        terminal.print("\nNothing was changed. Run it again with -yes to do this.");
        return 1;
      }
      await recoverCluster(options);
      terminal.print("\nDone. Start this server, then add the others with empty data directories.");
      return 0;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return refused(terminal, `Error recovering: ${error.message}`);
    }
  },
};

function printPlan({ id, before, after, lastIndex, lastTerm, losses }: RecoveryPlan, folder: string, terminal: Terminal): void {
  terminal.print(`Server ${id} in ${folder}; its last entry is ${lastIndex} of term ${lastTerm}.`);
  terminal.print("\nServers now:");
  for (const server of before) terminal.print(`    ${server.name} ${server.address} ${server.suffrage} ${server.id}`);
  terminal.print("Servers afterwards:");
  for (const server of after) terminal.print(`    ${server.name} ${server.address} ${server.suffrage} ${server.id}`);
  terminal.print("\nWhat is lost:");
  for (const loss of losses) terminal.print(`    ${loss}`);
}
