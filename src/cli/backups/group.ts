import { type CommandGroup, fromModule } from "../tree.ts";

const fromRepository = fromModule(() => import("./repository.ts"));

export const backupCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the restic repository of cluster and volume backups",
  usage: "backup <subcommand> [options] [args]",
  help: 'The repository is set by backup.repository. See also "kvorum volume backup" and "kvorum volume restore".',
  commands: {
    get: fromRepository("backupGetCommand", "Download a backup"),
    init: fromRepository("backupInitCommand", "Create the repository"),
    ls: fromRepository("backupListCommand", "List backups"),
  },
};
