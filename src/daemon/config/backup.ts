import { resolve } from "node:path";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { ConfigReader } from "./reader.ts";
import { BACKUP_SETTINGS } from "./table/backup.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

const MIN_INTERVAL_MS = 1000;

/** Settings for scheduled backups. An empty `directory` disables them. */
export type BackupSettings = SettingValues<typeof BACKUP_SETTINGS>;

/** Reads the `backup` section, and records invalid values in `reader`. */
export function readBackupSettings(reader: ConfigReader): BackupSettings {
  const settings = readSettings(reader, BACKUP_SETTINGS);
  if (settings.directory === "") {
    if (!deepEqual(settings, readSettings(new ConfigReader({}), BACKUP_SETTINGS)))
      reader.warn("Scheduled backups are off, because backup.directory is not set");
    return settings;
  }
  if (settings.intervalMs < MIN_INTERVAL_MS)
    reader.errors.push("backup.interval must be at least 1s");
  const dataDir = reader.string("data_dir");
  if (dataDir !== "" && `${resolve(settings.directory)}/`.startsWith(`${resolve(dataDir)}/`))
    reader.errors.push(
      "backup.directory cannot be inside data_dir, because the backups would be lost together with the data",
    );
  if (!reader.bool("server")) reader.warn("backup.directory has no effect on a client agent");
  return settings;
}
