import { DataEncryption } from "../../cluster/storage/index.ts";
import { importTokenFile } from "./access/token-file.ts";
import { startClient } from "./client.ts";
import type { NodeOptions, RunningClient, RunningServer } from "./options.ts";
import { runPreflightChecks } from "./preflight.ts";
import { parseConfiguredWatches } from "./watches.ts";

/**
 * Starts a server or a client, as configured. Encryption key changes and cleanup of the data
 * directory are applied only if startup succeeds.
 */
export async function startAgent(options: NodeOptions): Promise<RunningServer | RunningClient> {
  parseConfiguredWatches(options.config); // validate the watches before starting anything
  const complete = await withEncryption(options);
  const { config, encryption } = complete;
  if (encryption !== undefined && config.dataDir !== "") await runPreflightChecks(complete);
  using held = encryption?.changes.hold();
  // The preflight checks have found the ports free, so Consul no longer writes to its directory.
  const consulDirectory = config.migration.consulDataDir;
  if (consulDirectory !== "") {
    const { importConsulDirectory } = await import("../migration/takeover/index.ts");
    const directory = config.dataDir;
    await importConsulDirectory({ ...complete, directory, consulDirectory, importTokenFile });
  }
  const start = config.server ? (await import("./server.ts")).startServerAgent : startClient;
  const agent = await start(complete);
  try {
    await held?.commit();
  } catch (error) {
    await agent[Symbol.asyncDispose]();
    throw error;
  }
  return agent;
}

/**
 * Adds data directory encryption to the options as configured, unless the caller has already set it
 * up.
 */
async function withEncryption(options: NodeOptions): Promise<NodeOptions> {
  const { config, platform, openStorage } = options;
  if (options.encryption !== undefined || openStorage !== undefined || config.dataDir === "")
    return options;
  const encryption = await DataEncryption.open({
    platform,
    directory: config.dataDir,
    keyFile: config.dataKeyFile,
  });
  return { ...options, encryption, platform: { ...platform, files: encryption.files } };
}
