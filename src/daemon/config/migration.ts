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
  if (settings.consulServers.length > 0) checkRelaySettings(reader, settings);
  return settings;
}

/** Reports whether the agent sends its requests to whichever of Consul and Kvorum is active. */
export function isRelaying({ migration }: { readonly migration: MigrationSettings }): boolean {
  return migration.consulServers.length > 0;
}

function checkRelaySettings(reader: ConfigReader, { snapshot }: MigrationSettings): void {
  const isOff = (port: string): boolean => reader.number(`ports.${port}`, -1) < 0;
  const conflicts = {
    "needs a data_dir": reader.string("data_dir") === "",
    "needs ports.serf_lan": isOff("serf_lan"),
    "needs ports.http or ports.https": isOff("http") && isOff("https"),
    "cannot be combined with migration.snapshot": snapshot !== "",
    "needs certificate files in place of auto_encrypt and auto_config":
      reader.bool("auto_encrypt.tls") || reader.bool("auto_config.enabled"),
  };
  for (const [problem, applies] of Object.entries(conflicts))
    if (applies) reader.errors.push(`migration.consul_servers ${problem}`);
}
