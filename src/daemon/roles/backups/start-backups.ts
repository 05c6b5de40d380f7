import { env } from "node:process";
import { findRecoveryEpoch, type RaftNode } from "../../../cluster/raft/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { generateUuid, type Server, type StateEventPublisher } from "../../../server/index.ts";
import type { NodeOptions } from "../options.ts";

interface BackupSources {
  readonly server: Server;
  readonly raft: RaftNode;
  readonly hub: StateEventPublisher;
  readonly scope: Scope;
}

/** Starts the configured backups of the store, and loads their code only then. */
export async function startBackups(
  { config, platform, encryption, identity }: NodeOptions,
  components: BackupSources,
): Promise<void> {
  const { server, raft, hub, scope } = components;
  const common = {
    settings: config.backup,
    datacenter: config.datacenter,
    platform,
    isLeader: () => raft.status().role === "leader",
    failures: server.backupFailures,
    getMasterKey: () => encryption?.masterKey,
  };
  if (config.backup.directory !== "") {
    const { runBackups } = await import("../../backup/index.ts");
    const options = {
      ...common,
      env,
      serverId: raft.status().id,
      isNewCluster: identity !== undefined && config.bootstrap,
      saveSnapshot: () => server.saveBackup(),
      dataDir: config.dataDir,
      getSnapshotBytes: () => raft.estimateSnapshotBytes(),
      getEpoch: () => server.getBackupEpoch(),
      getRequestedCheckpoint: () => server.getRequestedCheckpoint(),
      getTerm: () => raft.status().term,
      raft,
      state: hub.state,
    };
    scope.spawn("backups", (signal) => runBackups(options, signal));
  }
  if (config.backup.repository !== "") {
    const { openRepository, RepositoryScheduler } = await import(
      "../../../workloads/daemon/backup-repository.ts"
    );
    const scheduler = new RepositoryScheduler({
      ...common,
      saveSnapshot: async () => (await server.saveBackup()).chunks,
      nodeName: config.nodeName,
      repository: openRepository(config, platform),
      getClusterId: () => hub.state.workloads.cluster().value?.id,
      getRecoveryEpoch: () => findRecoveryEpoch(raft.status().configuration),
    });
    scope.spawn("repository backups", (signal) => scheduler.run(signal));
  }
}

/** Makes the servers accept `backup.directory` as it is now. */
export async function initializeBackupDirectory({
  config,
  platform,
}: Pick<NodeOptions, "config" | "platform">): Promise<void> {
  const { initializeDestination, openDestination } = await import("../../backup/index.ts");
  const destination = await openDestination(config.backup.directory, { platform, env });
  await initializeDestination(destination, config.datacenter, generateUuid(platform.random));
}
