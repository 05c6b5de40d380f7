// Lets a server with damaged files start, so that the leader can refill it.

import { join } from "node:path";
import { assert } from "../../lib/util/assert.ts";
import { asTerm } from "../../lib/util/ids.ts";
import type {
  LogPosition,
  PersistedRaftState,
  RaftConfigurationServer,
  RaftStorage,
  StorageDamage,
} from "../raft/index.ts";
import { CorruptError } from "./errors.ts";
import { INTERRUPTED_REASON, markForRefill, readMarkers, removeMarkers } from "./markers.ts";
import { type LevelDbStorageOptions, openLevelDbStorage } from "./open-level.ts";
import { readIntactData } from "./salvage/read-directory.ts";
import { markCovered, setAside, unmarkCovered } from "./set-aside.ts";

/** The files that a server has started without. They stay in place until a leader admits it. */
export interface UnusedFiles extends StorageDamage {
  /** The position of the last readable command or snapshot. */
  readonly end: LogPosition;
  readonly isEndKnown: boolean;
  readonly servers: readonly RaftConfigurationServer[];
  /** Whether the history that will replace the files has all of their committed writes. */
  isCovered: boolean;
}

export interface RefillableStorage extends RaftStorage {
  readonly unused?: UnusedFiles;
}

/** Opens and loads the storage. Rejects with `CorruptError` if it is damaged or untrusted. */
export async function openTrustedStorage(options: LevelDbStorageOptions): Promise<RaftStorage> {
  const raftDir = join(options.directory, "raft");
  const { refillReason, replacedBy } = await readMarkers(options.platform.files, options.directory);
  if (refillReason !== undefined) throw new CorruptError(raftDir, refillReason);
  if (replacedBy !== undefined) throw new CorruptError(raftDir, "its history has been replaced");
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
): Promise<RefillableStorage> {
  try {
    return await openTrustedStorage(options);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    const { platform, directory, encryption, nodeId } = options;
    const files = encryption?.rawFiles ?? platform.files;
    const { configuration, epoch, end, isEndKnown, replacedBy } = await readIntactData(
      files,
      directory,
      encryption?.keys,
    );
    const servers = configuration?.servers ?? [];
    // A sole server under another ID may be this one, before a change of its ID.
    const isListed = servers.some(({ id }) => id === nodeId);
    // A recovery lists only this server until the others have joined.
    const mayOmitPeers = !isListed || configuration?.recoveredAt !== undefined;
    const hasPeers = servers.length > 1 || (mayOmitPeers && (await expectsPeers()));
    if (!hasPeers && replacedBy === undefined) throw error;
    const isCovered = epoch !== undefined && replacedBy === undefined;
    const unused = {
      description: error.damage,
      epoch,
      replacedBy,
      end,
      isEndKnown,
      servers,
      isCovered,
    };
    return { ...createDamagedStorage(options, unused), unused };
  }
}

/**
 * Sets the log and the snapshots aside, and returns new storage after `initialize` has written to it.
 * A crash in between leaves the directory untrusted, so that it never passes for a new server's.
 */
export async function replaceStorage(
  options: LevelDbStorageOptions,
  { isCovered }: Pick<UnusedFiles, "isCovered">,
  initialize: (storage: RaftStorage) => Promise<void>,
): Promise<RaftStorage> {
  const { directory } = options;
  const { files } = options.platform;
  const raftDir = join(directory, "raft");
  await files.makeDirectory(raftDir, { private: true });
  if (!isCovered) await unmarkCovered(files, directory);
  if ((await readMarkers(files, directory)).refillReason === undefined)
    await markForRefill(files, directory, INTERRUPTED_REASON);
  const torn = (await files.list(raftDir)).filter((name) => name.startsWith("torn-"));
  const names = ["log.new", "log", "snapshots", "synced", ...torn];
  const replaced = await setAside(files, directory, names);
  const storage = await openLevelDbStorage(options);
  try {
    await storage.log.load();
    await initialize(storage);
    await removeMarkers(files, directory);
    if (isCovered) await markCovered(files, replaced);
    return storage;
  } catch (error) {
    await storage[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns storage that leaves the damaged files alone until Raft's first write. */
function createDamagedStorage(options: LevelDbStorageOptions, damage: UnusedFiles): RaftStorage {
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
        replacing = replaceStorage(options, damage, ({ log }) => log.write(batch));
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
