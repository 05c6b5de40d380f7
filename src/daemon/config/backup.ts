import { resolve } from "node:path";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { parseBackupLocation } from "./backup-location.ts";
import { ConfigReader } from "./reader.ts";
import { BACKUP_SETTINGS } from "./table/backup.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

const MIN_INTERVAL_MS = 1000;

/** Settings for scheduled backups. They need `directory` or `repository`. */
export type BackupSettings = SettingValues<typeof BACKUP_SETTINGS>;

/** Reads the `backup` section, and records invalid values in `reader`. */
export function readBackupSettings(reader: ConfigReader): BackupSettings {
  const settings = readSettings(reader, BACKUP_SETTINGS);
  const { directory, repository, passwordFile, environmentFile } = settings;
  if (directory === "" && repository === "") {
    if (!deepEqual(settings, readSettings(new ConfigReader({}), BACKUP_SETTINGS)))
      reader.warn(
        "Scheduled backups are off, because backup.directory is not set, nor backup.repository",
      );
    return settings;
  }
  if (settings.intervalMs < MIN_INTERVAL_MS)
    reader.errors.push("backup.interval must be at least 1s");
  if (directory !== "") {
    const location = parseBackupLocation(directory);
    if (location === undefined)
      reader.errors.push(
        "backup.directory must be a path or s3://BUCKET/PREFIX. Set an S3 server's address in AWS_ENDPOINT_URL",
      );
    else if (location.kind === "directory")
      checkOutsideDataDir(reader, "backup.directory", directory);
    // An agent without `server` can still become a manager by joining a swarm.
    if (!reader.bool("server"))
      reader.warn("backup.directory applies only while this agent is a server or swarm manager");
  }
  if (repository === "") {
    if (passwordFile !== "" || environmentFile !== "")
      reader.warn("The credentials in backup have no effect, because backup.repository is not set");
    return settings;
  }
  if (passwordFile === "") reader.errors.push("backup.repository needs backup.password_file");
  // These messages omit the value, which may contain a password.
  if (repository.startsWith("/")) checkOutsideDataDir(reader, "backup.repository", repository);
  else if (!/^(?!local:)[a-z0-9]+:./.test(repository))
    reader.errors.push("backup.repository must be an absolute path, or start with a type like s3:");
  return settings;
}

function checkOutsideDataDir(reader: ConfigReader, key: string, path: string): void {
  const dataDir = reader.string("data_dir");
  if (dataDir !== "" && `${resolve(path)}/`.startsWith(`${resolve(dataDir)}/`))
    reader.errors.push(
      `${key} cannot be inside data_dir, because the backups would be lost together with the data`,
    );
}
