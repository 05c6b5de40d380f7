import { durationSetting, stringSetting, uintSetting } from "./entry.ts";

export const BACKUP_SETTINGS = {
  directory: stringSetting(
    "backup.directory",
    "Directory to which the leader saves verified snapshots. Set it on every server. See [backups](backup.md#scheduled-backups).",
    { own: true },
  ),
  intervalMs: durationSetting("backup.interval", "Time between scheduled backups, at least 1s.", {
    default: "1h",
    own: true,
  }),
  retain: uintSetting("backup.retain", "Number of scheduled backups to keep, or 0 for all.", {
    default: 24,
    own: true,
  }),
};
