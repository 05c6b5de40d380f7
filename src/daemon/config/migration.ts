import { resolve } from "node:path";
import type { ConfigReader } from "./reader.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";
import { MIGRATION_SETTINGS } from "./table/migration.ts";

export type MigrationSettings = SettingValues<typeof MIGRATION_SETTINGS>;

/** Reads the `migration` section, and records invalid values in `reader`. */
export function readMigrationSettings(reader: ConfigReader): MigrationSettings {
  const settings = readSettings(reader, MIGRATION_SETTINGS);
  const { consulDataDir, snapshot } = settings;
  const dataDir = reader.string("data_dir");
  if (consulDataDir !== "" && (dataDir === "" || resolve(dataDir) === resolve(consulDataDir)))
    reader.errors.push("migration.consul_data_dir needs a separate data_dir for Kvorum");
  if (snapshot !== "" && !reader.bool("server"))
    reader.warn("migration.snapshot has no effect, because this agent is not a server");
  return settings;
}
