import { type CommandGroup, createLeafCommand } from "../tree.ts";

const list = createLeafCommand(
  "List the volumes of all nodes",
  async () => (await import("./objects.ts")).volumeListCommand,
);
const remove = createLeafCommand(
  "Delete volumes with their data",
  async () => (await import("./objects.ts")).volumeRemoveCommand,
);

export const volumeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the data that workloads keep on nodes",
  usage: "volume <subcommand> [options] [args]",
  help: "A volume is data on one node: a Docker volume, a Compose project's directory or a Kubernetes claim. Refer to it by name, by NAME@NODE or by ID.",
  commands: {
    adopt: createLeafCommand(
      "Choose the node whose copy of a volume is live",
      async () => (await import("./objects.ts")).volumeAdoptCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more volumes",
      async () => (await import("./objects.ts")).volumeInspectCommand,
    ),
    ls: list,
    list: { ...list, alias: true },
    rm: remove,
    remove: { ...remove, alias: true },
    cancel: createLeafCommand(
      "Cancel a move, export, import or backup",
      async () => (await import("./move.ts")).volumeCancelCommand,
    ),
    confirm: createLeafCommand(
      "Let tasks start on a restored volume",
      async () => (await import("../backups/recovery.ts")).volumeConfirmCommand,
    ),
    export: createLeafCommand(
      "Write a volume to a tar archive",
      async () => (await import("./archive.ts")).volumeExportCommand,
    ),
    import: createLeafCommand(
      "Replace a volume's contents with a tar archive",
      async () => (await import("./archive.ts")).volumeImportCommand,
    ),
    move: createLeafCommand(
      "Move a volume to another node",
      async () => (await import("./move.ts")).volumeMoveCommand,
    ),
    backup: createLeafCommand(
      "Back up volumes to the repository",
      async () => (await import("../backups/volume-jobs.ts")).volumeBackupCommand,
    ),
    restore: createLeafCommand(
      "Restore volumes from the repository",
      async () => (await import("../backups/volume-jobs.ts")).volumeRestoreCommand,
    ),
  },
};
