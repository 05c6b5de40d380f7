// Lets a server with damaged files start, so that the leader can refill it.
import { join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { asTerm } from "../../lib/util/ids.ts";
import type { PersistedRaftState, RaftStorage, StorageDamage } from "../raft/index.ts";
import { CorruptError } from "./errors.ts";
import { type LevelDbStorageOptions, openLevelDbStorage } from "./open-level.ts";
import { readIntactData } from "./salvage/read-directory.ts";
import { REFILL_FILE, setAside } from "./set-aside.ts";

/** Marks a server's log and snapshots as untrusted from its next start until they are replaced. */
export function markForRefill(files: FileSystem, dataDir: string, reason: string): Promise<void> {
  return files.replace(join(dataDir, "raft", REFILL_FILE), Buffer.from(reason));
}

/** Opens and loads the storage. Rejects with `CorruptError` if it is damaged or untrusted. */
export async function openTrustedStorage(options: LevelDbStorageOptions): Promise<RaftStorage> {
  const raftDir = join(options.directory, "raft");
  const reason = await options.platform.files.read(join(raftDir, REFILL_FILE));
  if (reason !== undefined) throw new CorruptError(raftDir, reason.toString("utf8"));
  const storage = await openLevelDbStorage(options);
  try {
    const unread = [await storage.log.load()];
    const load = async (): Promise<PersistedRaftState> => unread.pop() ?? storage.log.load();
    return { ...storage, log: { ...storage.log, load } };
  } catch (error) {
    await storage[Symbol.asyncDispose]();
    throw error;
  }
}

/**
 * Like `openTrustedStorage`, but presents damaged storage as empty if other servers may be able to
 * refill it. `expectsPeers` decides that if the damage leaves it open.
 */
export async function openRefillableStorage(
  options: LevelDbStorageOptions,
  expectsPeers: () => Promise<boolean>,
): Promise<RaftStorage> {
  try {
    return await openTrustedStorage(options);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    const { platform, directory, encryption, nodeId } = options;
    const { configuration } = await readIntactData(platform.files, directory, encryption?.keys);
    const servers = configuration?.servers ?? [];
    // A sole server under another ID may be this one, before a change of its ID.
    const isListed = servers.some(({ id }) => id === nodeId);
    const hasPeers = servers.length > 1 || (!isListed && (await expectsPeers()));
    if (!hasPeers) throw error;
    const epoch = configuration && (configuration.epoch ?? "");
    return createDamagedStorage(options, { description: error.damage, epoch });
  }
}

/**
 * Sets the log and the snapshots aside, and returns new storage after `initialize` has written to it.
 * A crash in between leaves the directory untrusted, so that it never passes for a new server's.
 */
export async function replaceStorage(
  options: LevelDbStorageOptions,
  initialize: (storage: RaftStorage) => Promise<void>,
): Promise<RaftStorage> {
  const { directory } = options;
  const { files } = options.platform;
  const raftDir = join(directory, "raft");
  await markForRefill(files, directory, "the replacement of its files was interrupted");
  const torn = (await files.list(raftDir)).filter((name) => name.startsWith("torn-"));
  await setAside(files, directory, ["log.new", "log", "snapshots", "synced", ...torn]);
  const storage = await openLevelDbStorage(options);
  try {
    await storage.log.load();
    await initialize(storage);
    await files.remove(join(raftDir, REFILL_FILE));
    return storage;
  } catch (error) {
    await storage[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns storage that leaves the damaged files alone until Raft's first write. */
function createDamagedStorage(options: LevelDbStorageOptions, damage: StorageDamage): RaftStorage {
  let fresh: RaftStorage | undefined;
  let replacing: Promise<RaftStorage> | undefined;
  let onDamage = (): void => {};
  const getFresh = (): Promise<RaftStorage> => {
    assert(replacing !== undefined, "a server is admitted before it receives data");
    return replacing;
  };
  const close = async (): Promise<void> => fresh?.[Symbol.asyncDispose]();
  return {
    log: {
      load: async () => ({
        hardState: { term: asTerm(0), votedFor: undefined },
        snapshot: undefined,
        entries: [],
        damage,
      }),
      write: async (batch) => {
        if (fresh !== undefined) return fresh.log.write(batch);
        assert(batch.hardState?.floor !== undefined, "only an admission replaces damaged files");
        replacing = replaceStorage(options, ({ log }) => log.write(batch));
        fresh = await replacing;
        fresh.scrubber?.onDamage(onDamage);
      },
      compact: async (upTo, onProgress) => (await getFresh()).log.compact(upTo, onProgress),
      [Symbol.asyncDispose]: close,
    },
    snapshots: {
      create: async (meta, bytes) => (await getFresh()).snapshots.create(meta, bytes),
      latest: async () => fresh?.snapshots.latest(),
    },
    scrubber: {
      checkLog: async () => fresh?.scrubber?.checkLog(),
      rewriteLog: async (content) => fresh?.scrubber?.rewriteLog(content),
      repairOtherFiles: async (take) => fresh?.scrubber?.repairOtherFiles(take) ?? [],
      onDamage: (listener) => {
        onDamage = listener;
      },
    },
    measureSpace: async () => fresh?.measureSpace?.(),
    [Symbol.asyncDispose]: close,
  };
}
