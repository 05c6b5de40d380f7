import {
  formatTime,
  HOLD_NOTICE,
  type InstallPlan,
  needsUpgradeHold,
  openSnapshotFile,
  planFromOwnFiles,
  planFromSnapshot,
  StoppedServer,
} from "../../daemon/recovery/index.ts";
import type { Command } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";
import { describeStoppedServer } from "../recover/target.ts";
import { runOffline } from "./offline.ts";
import { RESTORE_ACLS_FLAG } from "./snapshot-file.ts";

export const raftRecoverCommand: Command = {
  usage: "operator raft recover [options] [DATA_DIR]",
  writes: true,
  argumentFlag: "data-dir",
  help: "Recovers a cluster that has permanently lost its quorum by turning one stopped server into a single-server cluster. Writes\nthat were not replicated to this server are lost. Without -yes, it only prints the plan. Prefer `kvorum recover`, which also\nexamines the other servers and the backup.",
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
    { name: "force", kind: "bool", help: "Accepts a snapshot that lacks writes of this server." },
    RESTORE_ACLS_FLAG,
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
    const settings = {
      directory,
      address: flags.string("address"),
      keyFile: flags.string("data-key-file"),
    };
    const options = await describeStoppedServer(platform, terminal, settings);
    const server = await StoppedServer.open(options);
    await server.checkStopped();
    const snapshot = flags.string("snapshot");
    const plan =
      snapshot === ""
        ? await planFromOwnFiles(server.survey)
        : await planFromSnapshot(
            server.survey,
            await openSnapshotFile(options.access, snapshot),
            flags.bool("force"),
          );
    for (const line of formatPlan(server, plan, directory, snapshot))
      terminal.print(escapeControlCharacters(line));
    if (!flags.bool("yes")) {
      terminal.print(
        "\nNothing was changed. Run the command again with -yes to perform the recovery.",
      );
      return 1;
    }
    const rewind = await server.examineRewind(plan, { restoresAcls: flags.bool("restore-acls") });
    await server.install(plan, { print: (line) => terminal.print(String(line)), rewind });
    const next = snapshot === "" ? "add the others with empty data directories" : "the others";
    terminal.print(`\nDone. Start this server, then ${next}.`);
    terminal.print(
      "A server that still has its data rejoins by itself, unless it has other writes.",
    );
    return 0;
  }),
};

function formatPlan(
  server: StoppedServer,
  plan: InstallPlan,
  directory: string,
  snapshot: string,
): string[] {
  const self = server.describeSelf(plan);
  const { index, term, timeMs, configuration } = plan.trace;
  const last = server.own.log?.last ?? server.own.end;
  const before = (server.own.configuration ?? configuration).servers;
  const formatServer = ({ name, address, suffrage, id }: typeof self): string =>
    `    ${name} ${address} ${suffrage} ${id}`;
  const losses =
    snapshot === ""
      ? [
          `Writes that other servers acknowledged after index ${index} (term ${term}) are lost`,
          `Writes up to index ${index} that were never acknowledged take effect`,
        ]
      : [
          `Writes after index ${index}, at which "${snapshot}" ends, are lost`,
          "This server's log and snapshots move to raft/damaged",
        ];
  const leaving = before
    .filter(({ id }) => id !== self.id)
    .map(
      ({ name, id, address }) =>
        `Server "${name}" (${id}, ${address}) leaves the cluster; it rejoins only if it has no other writes`,
    );
  return [
    `Server ${self.id} in ${directory}; its last entry is ${last.index} of term ${last.term}.`,
    `The last write that is kept is from ${formatTime(timeMs)}.`,
    "",
    "Servers now:",
    ...before.map(formatServer),
    "Servers afterwards:",
    formatServer(self),
    "",
    "What is lost:",
    ...[...losses, ...leaving].map((loss) => `    ${loss}`),
    ...(needsUpgradeHold(server.own) ? ["", HOLD_NOTICE] : []),
  ];
}
