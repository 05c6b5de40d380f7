import { join } from "node:path";
import {
  getLastConfiguration,
  type PersistedRaftState,
  type RaftConfiguration,
  type RaftConfigurationServer,
  type RaftStorage,
  recoverRaft,
} from "../../cluster/raft/index.ts";
import {
  DataEncryption,
  deletePeersFile,
  type LevelDbStorageOptions,
  loadLevelDb,
  openDataDirectory,
  openTrustedStorage,
  readPeersFile,
  toRaftConfiguration,
} from "../../cluster/storage/index.ts";
import { type Platform, runAsDirectoryOwner } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { StateEventPublisher } from "../../server/index.ts";
import { LOG_VERSION_READER } from "./storage.ts";

export interface RecoveryOptions {
  readonly platform: Pick<Platform, "clock" | "files" | "log" | "random">;
  /** The data directory of a stopped server. */
  readonly directory: string;
  /** The server's RPC address (`ip:port`), or empty to keep its last one. */
  readonly address: string;
  /** The data directory's encryption, if an agent has already opened it. */
  readonly encryption?: DataEncryption | undefined;
  /** The key file of an encrypted data directory. Used if `encryption` is not set. */
  readonly keyFile?: string;
}

/** The changes that a recovery would make. */
export interface RecoveryPlan {
  readonly id: string;
  /** The servers in the current Raft configuration. */
  readonly before: readonly RaftConfigurationServer[];
  /** The servers after recovery: only this one, as a voter. */
  readonly after: readonly RaftConfigurationServer[];
  /**
   * Index of this server's last log entry. All entries up to it are kept, even if they were never
   * acknowledged.
   */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Messages that tell the operator what the recovery will discard. */
  readonly losses: readonly string[];
}

/**
 * Returns what `recoverCluster` would do, without changing anything. Rejects with code `disk` or
 * `corrupt`, or with `conflict` if the data directory is empty.
 */
export function planRecovery(options: RecoveryOptions): Promise<RecoveryPlan> {
  return withRecoveryContext(options, async ({ plan }) => plan);
}

/**
 * Makes this server the only member of a cluster that has permanently lost quorum. Other servers
 * must rejoin with empty data directories. Rejects as `planRecovery` does.
 */
export function recoverCluster(options: RecoveryOptions): Promise<RecoveryPlan> {
  return withRecoveryContext(options, async ({ plan, storage }) => {
    const { clock, files, random } = options.platform;
    await recoverRaft({
      storage,
      machine: new StateEventPublisher({ clock }).state,
      clock,
      random,
      configuration: { servers: plan.after },
    });
    await deletePeersFile(files, options.directory);
    return plan;
  });
}

/**
 * Returns the Raft configuration from `peers.json`, or `undefined` if the file does not exist.
 * Rejects with code `config` if it is invalid.
 */
export async function readRecoveryConfiguration(at: {
  readonly files: Platform["files"];
  readonly directory: string;
  readonly storage: RaftStorage;
}): Promise<RaftConfiguration | undefined> {
  const file = at.directory === "" ? undefined : await readPeersFile(at.files, at.directory);
  return file === undefined
    ? undefined
    : toRaftConfiguration(file, getLastConfiguration(await at.storage.log.load()));
}

export type DataDirectory = Awaited<ReturnType<typeof openDataDirectory>>;

interface RecoveryContext {
  readonly plan: RecoveryPlan;
  readonly storage: RaftStorage;
}

function withRecoveryContext(
  options: RecoveryOptions,
  run: (found: RecoveryContext) => Promise<RecoveryPlan>,
): Promise<RecoveryPlan> {
  return withStoppedServer(options, async (storageOptions, data) => {
    const id = await data.nodeId(undefined);
    await using storage = await openTrustedStorage(storageOptions);
    // Await the result here, so that the storage stays open until `run` finishes.
    return await run({ plan: buildPlan(id, await storage.log.load(), options), storage });
  });
}

/** Locks a server's data directory, and calls `run` as the directory's owner. */
export async function withStoppedServer(
  options: RecoveryOptions,
  run: (storageOptions: LevelDbStorageOptions, data: DataDirectory) => Promise<RecoveryPlan>,
): Promise<RecoveryPlan> {
  const { directory, keyFile = "" } = options;
  // Open the key file before dropping privileges, because it may be readable only by root.
  const encryption =
    options.encryption ??
    (await DataEncryption.open({
      platform: options.platform,
      directory,
      keyFile,
      keepsKeys: true,
    }));
  const platform = { ...options.platform, files: encryption.files };
  const open = async (): Promise<RecoveryPlan> => {
    // Defer cleanup of the data directory until the agent next starts.
    using _held = encryption.changes.hold();
    await using scope = new Scope();
    const data = scope.use(await openDataDirectory({ platform, directory, encryption }));
    return await run({ platform, directory, encryption, versions: LOG_VERSION_READER }, data);
  };
  if (options.encryption !== undefined) return open();
  // Check that the Raft directory exists, because opening a mistyped path would create a new data
  // directory.
  const raftDirectory = join(directory, "raft");
  if ((await platform.files.list(raftDirectory)).length === 0)
    throw new KvorumError("conflict", `Cannot recover from "${directory}": this server has no log`);
  // Load LevelDB before switching to the user who owns the data directory, because that user may be
  // unable to read Kvorum's installed files.
  await loadLevelDb();
  return runAsDirectoryOwner(raftDirectory, open);
}

export function buildPlan(
  id: RaftConfigurationServer["id"],
  stored: Pick<PersistedRaftState, "entries" | "snapshot">,
  { directory, address }: RecoveryOptions,
): RecoveryPlan {
  const before = getLastConfiguration(stored).servers;
  const own = before.find((server) => server.id === id);
  const last = stored.entries[stored.entries.length - 1] ?? stored.snapshot;
  if (last === undefined)
    throw new KvorumError("conflict", `Cannot recover from "${directory}": this server has no log`);
  const at = address === "" ? own?.address : address;
  if (at === undefined)
    throw new KvorumError(
      "bad-request",
      `Cannot recover from "${directory}": this server is not in the stored Raft configuration; specify its address`,
    );
  const others = before.filter((server) => server.id !== id);
  return {
    id,
    before,
    after: [{ id, address: at, suffrage: "voter", name: own?.name ?? "" }],
    lastIndex: last.index,
    lastTerm: last.term,
    losses: [
      `Writes that other servers acknowledged after index ${last.index} (term ${last.term}) are lost`,
      `Writes up to index ${last.index} that were never acknowledged take effect`,
      ...others.map(
        (server) =>
          `Server "${server.name}" (${server.id}, ${server.address}) leaves the cluster; it must come back with an empty data directory`,
      ),
    ],
  };
}
