import { boolSetting, durationSetting, stringSetting, uintSetting } from "./entry.ts";

export const BACKUP_SETTINGS = {
  directory: stringSetting(
    "backup.directory",
    "Directory or `s3://BUCKET/PREFIX` to which the leader saves snapshots and every write. Set it on every server. See [backups](backup.md#continuous-backup).",
    { own: true },
  ),
  isContinuous: boolSetting(
    "backup.continuous",
    "Saves every write to `backup.directory` within seconds. If it is false, only snapshots are saved there.",
    { default: true, own: true },
  ),
  repository: stringSetting(
    "backup.repository",
    "Restic repository for volumes and cluster snapshots: an absolute path that all nodes share, or an address such as `s3:https://HOST/BUCKET`. Set it on every node. See [backups](backup.md).",
    { own: true },
  ),
  passwordFile: stringSetting("backup.password_file", "File with the repository's password.", {
    own: true,
  }),
  environmentFile: stringSetting(
    "backup.environment_file",
    "File of `NAME=VALUE` lines for restic, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.",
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
  retainDays: uintSetting(
    "backup.retain_days",
    "Number of days whose first backup of each volume is kept beside the recent ones. Set it on every server.",
    { default: 14, own: true },
  ),
  retainMonths: uintSetting("backup.retain_months", "The same for months.", {
    default: 12,
    own: true,
  }),
};
