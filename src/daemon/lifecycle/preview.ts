// Predicts an agent's next start for `kvorum validate`. It only reads, so the agent may be running.
import { join } from "node:path";
import { DataEncryption } from "../../cluster/storage/index.ts";
import { getCurrentProcessInfo, runAsDirectoryOwner } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, isAccessDenied, KvorumError } from "../../lib/util/errors.ts";
import { LOG_VERSION } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { listRestrictions, runStartChecks, type StartOptions } from "../roles/index.ts";
import { listChangedDefaults } from "./changed-defaults.ts";
import { MembershipFile } from "./membership.ts";
import { buildConfigOverride, isConfiguredToJoin } from "./override.ts";
import type { RestartableAgentOptions } from "./restartable-agent.ts";

type PreviewOptions = Pick<RestartableAgentOptions, "platform" | "readConfig">;

/** The options of the next start, as far as the data directory determines them. */
interface NextStart extends StartOptions {
  readonly isMember: boolean;
  /** Whether the data has the current format, so that the upgrade is over. */
  readonly isUpgraded: boolean;
}

/**
 * Returns the warnings about an agent's next start. Rejects with the reason if that start would
 * fail. A missing file is such a reason only on a machine where the agent has run, because a
 * configuration is often validated elsewhere.
 */
export async function previewStart(options: PreviewOptions): Promise<string[]> {
  const { platform } = options;
  const config = await options.readConfig(undefined);
  const warnings = [...config.warnings];
  let start: NextStart = { config, platform, isMember: false, isUpgraded: false };
  let hasRun = false;
  let fileWarning: string | undefined;
  try {
    hasRun = (await platform.files.size(join(config.dataDir, "node-id"))) !== undefined;
    start = await readNextStart(options, config, hasRun);
    await runStartChecks(start, "files");
    const isRoot = getCurrentProcessInfo().userId === 0;
    if (hasRun && isRoot) warnings.push(...(await listDeniedFiles(options, config)));
  } catch (error) {
    if (!(error instanceof KvorumError) || (hasRun && !isAccessDenied(error))) throw error;
    fileWarning = isAccessDenied(error)
      ? `${error.message}. Run this command as the agent's user, so that it can check the rest`
      : `An agent would fail to start on this machine: ${error.message}`;
  }
  await runStartChecks(start, "settings");
  const restrictions =
    fileWarning === undefined
      ? await listRestrictions(start, isConfiguredToJoin(start.config))
      : [fileWarning];
  warnings.push(...restrictions.map((text) => `Warning: ${text}`));
  return start.isUpgraded ? warnings : [...warnings, ...listChangedDefaults(start)];
}

/**
 * Repeats the reads as the user who has run the agent, because root can read any file. A denied file
 * is only reported, because it may be a draft that is installed with another owner.
 */
async function listDeniedFiles(options: PreviewOptions, config: RuntimeConfig): Promise<string[]> {
  try {
    await runAsDirectoryOwner(join(config.dataDir, "node-id"), async () => {
      await options.readConfig(undefined);
      await runStartChecks(await readNextStart(options, config, true), "files");
    });
    return [];
  } catch (error) {
    crashOnBug(error);
    return [
      `Warning: The agent would fail to start, because its user cannot read a file: ${getErrorMessage(error)}. Change the file's owner or mode`,
    ];
  }
}

async function readNextStart(
  options: PreviewOptions,
  configured: RuntimeConfig,
  hasRun: boolean,
): Promise<NextStart> {
  const { dataDir: directory, dataKeyFile: keyFile } = configured;
  const encryption = await DataEncryption.open({ platform: options.platform, directory, keyFile });
  const platform = { ...options.platform, files: encryption.files };
  const isUpgraded = (await encryption.format.read())?.logVersion === LOG_VERSION;
  // Autolock hides the membership and the gossip keys. Only a swarm has it.
  if (encryption.locked) {
    const config = { ...configured, dataDir: "" };
    return { config, platform, isUpgraded, isMember: true, isOutsideCluster: true };
  }
  const membership = await new MembershipFile(platform.files, directory).read();
  if (membership === undefined)
    return { config: addReceivedState(configured, hasRun), platform, isUpgraded, isMember: false };
  const config = await options.readConfig(buildConfigOverride(membership, { id: "" }));
  return { config, platform, isUpgraded, isMember: true, identity: membership.identity };
}

/** Allows for the certificate from `auto_config`, and for the gossip keys that Consul hands over. */
function addReceivedState(config: RuntimeConfig, hasRun: boolean): RuntimeConfig {
  const { consulDataDir } = config.migration;
  return {
    ...config,
    dataDir: hasRun || consulDataDir === "" ? config.dataDir : consulDataDir,
    tls: { ...config.tls, autoEncrypt: config.tls.autoEncrypt || config.autoConfig.enabled },
  };
}
