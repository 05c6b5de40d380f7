import type { RaftNode } from "../../cluster/raft/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { Server, StateEventPublisher } from "../../server/index.ts";
import type { NodeOptions } from "./options.ts";

interface BackupSources {
  readonly server: Server;
  readonly raft: RaftNode;
  readonly hub: StateEventPublisher;
  readonly scope: Scope;
}

/** Starts the configured backups of the store, and loads their code only then. */
export async function startBackups(
  { config, platform, encryption }: NodeOptions,
  components: BackupSources,
): Promise<void> {
  const { server, raft, hub, scope } = components;
  const common = {
    settings: config.backup,
    datacenter: config.datacenter,
    platform,
    isLeader: () => raft.status().role === "leader",
    saveSnapshot: () => server.saveBackup(),
    failures: server.backupFailures,
    getMasterKey: () => encryption?.masterKey,
  };
  if (config.backup.directory !== "") {
    const { BackupScheduler, ChainChecker, LogArchiver } = await import("../backup/index.ts");
    const options = {
      ...common,
      dataDir: config.dataDir,
      getSnapshotBytes: () => raft.estimateSnapshotBytes(),
      getEpoch: () => server.getBackupEpoch(),
      getTerm: () => raft.status().term,
      raft,
      state: hub.state,
    };
    const chain = config.backup.isContinuous ? new ChainChecker(options) : undefined;
    const scheduler = new BackupScheduler(options, chain);
    scope.spawn("scheduled backups", (signal) => scheduler.run(signal));
    if (chain !== undefined) {
      const archiver = new LogArchiver({ ...options, scheduler, chain });
      scope.spawn("continuous backup", (signal) => archiver.run(signal));
    }
  }
  if (config.backup.repository !== "") {
    const { openRepository, RepositoryScheduler } = await import("./repository.ts");
    const scheduler = new RepositoryScheduler({
      ...common,
      nodeName: config.nodeName,
      repository: openRepository(config, platform),
      getClusterId: () => hub.state.workloads.cluster().value?.id,
    });
    scope.spawn("repository backups", (signal) => scheduler.run(signal));
  }
}

/**
 * Reports whether this empty server replaces one whose continuous backup it can see. A new cluster
 * would then tell the surviving clients that the store is empty. A new swarm has no such clients,
 * because it has a new CA.
 */
export async function isAwaitingRestore(
  { config, platform, identity }: NodeOptions,
  raft: RaftNode,
): Promise<boolean> {
  const { backup, migration, datacenter } = config;
  const isEmpty = raft.status().lastLogIndex === 0 && raft.fault === undefined;
  if (!backup.isContinuous || !isEmpty || migration.snapshot !== "" || identity !== undefined)
    return false;
  const { listBackupFiles } = await import("../backup/index.ts");
  const found = await listBackupFiles(platform.files, backup.directory);
  if (!found.some((file) => file.datacenter === datacenter)) return false;
  platform.log.logger.warn(
    "This server is empty but has backups, so it only joins an existing cluster. To restore them, " +
      "run `kvorum snapshot build` and set migration.snapshot. To start empty, move them away",
    { directory: backup.directory },
  );
  return true;
}
