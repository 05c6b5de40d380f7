import { type CommandGroup, createLeafCommand } from "../tree.ts";

export const backupCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the restic repository of cluster and volume backups",
  usage: "backup <subcommand> [options] [args]",
  help: 'The repository is set by backup.repository. See also "kvorum volume backup" and "kvorum volume restore".',
  commands: {
    get: createLeafCommand(
      "Download a backup",
      async () => (await import("./repository.ts")).backupGetCommand,
    ),
    init: createLeafCommand(
      "Create the repository",
      async () => (await import("./repository.ts")).backupInitCommand,
    ),
    ls: createLeafCommand(
      "List backups",
      async () => (await import("./repository.ts")).backupListCommand,
    ),
  },
};
