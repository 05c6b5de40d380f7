import { join } from "node:path";
import type { Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../lib/util/ids.ts";
import type { DataEncryption } from "./encryption/data-encryption.ts";
import { CorruptError } from "./errors.ts";
import { FormatVersionFile } from "./format.ts";
import { readAroundBadBlocks } from "./read-errors.ts";

export const NODE_ID_PATTERN = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

/**
 * Directories that only the owner may read, because they hold keys, tokens and stored values. An
 * earlier version of Kvorum created them world-readable.
 */
const PRIVATE_DIRECTORIES = ["raft", "serf", "services", "checks"];

/** Matches snapshot uploads left behind by a server that was killed during a restore. */
const STALE_UPLOAD_PATTERN = /^restore-[0-9a-f-]{36}$/;

/** A data directory that is locked by this process. Disposing the object releases the lock. */
export interface DataDirectory extends AsyncDisposable {
  readonly path: string;
  /**
   * Returns the node ID, following Consul's rules. If `wanted` is provided, it is stored and
   * returned. Otherwise, the ID is read from the `node-id` file, or generated if that file is
   * missing.
   */
  nodeId(wanted: string | undefined): Promise<NodeId>;
}

export interface DataDirectoryOptions {
  readonly platform: Pick<Platform, "files" | "random">;
  readonly directory: string;
  /** Required to open an encrypted data directory. */
  readonly encryption?: DataEncryption | undefined;
}

/**
 * Creates or opens a data directory, locks it and checks its format. Rejects with code `disk` if it
 * is in use, has a newer format or contains a Consul server's log; with `corrupt` if the format
 * file is unreadable; and with `config` if it is encrypted and there is no key.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { platform, directory, encryption } = options;
  await platform.files.makeDirectory(directory);
  const lock = await platform.files.lock(directory);
  let owned: AsyncDisposable | undefined;
  try {
    const { isNew } = await checkFormat(options);
    const uploads = (await platform.files.list(directory)).filter((name) =>
      STALE_UPLOAD_PATTERN.test(name),
    );
    await applyAfterStartup(encryption, async () => {
      for (const name of uploads) await platform.files.remove(join(directory, name));
    });
    for (const name of PRIVATE_DIRECTORIES) {
      const path = join(directory, name);
      if ((await platform.files.list(path)).length > 0)
        await platform.files.makeDirectory(path, { private: true });
    }
    owned = await encryption?.own({ isNew });
  } catch (error) {
    await lock[Symbol.asyncDispose]();
    throw error;
  }
  return {
    path: directory,
    nodeId: (wanted) => findNodeId(options, wanted),
    async [Symbol.asyncDispose]() {
      await owned?.[Symbol.asyncDispose]();
      await lock[Symbol.asyncDispose]();
    },
  };
}

/**
 * Applies a change to the data directory. If the agent is still starting, the change is deferred
 * until startup succeeds.
 */
export function applyAfterStartup(
  encryption: DataEncryption | undefined,
  change: () => Promise<void>,
): Promise<void> {
  return encryption === undefined ? change() : encryption.changes.apply(change);
}

async function checkFormat({
  platform: { files },
  directory,
  encryption,
}: DataDirectoryOptions): Promise<{ readonly isNew: boolean }> {
  if ((await files.size(join(directory, "raft", "raft.db"))) !== undefined) {
    throw new KvorumError(
      "disk",
      `Cannot open data directory "${directory}": it belongs to a Consul server ("raft/raft.db"), whose log is in another format. ` +
        "Run `consul snapshot save`, then use a new data_dir with migration.consul_data_dir and migration.snapshot",
    );
  }
  const file = encryption?.format ?? new FormatVersionFile(files, directory);
  const format = await file.read();
  if (format === undefined) {
    if ((await files.list(join(directory, "raft", "log"))).length > 0)
      throw new CorruptError(file.path, "it is missing");
    await file.update();
    return { isNew: true };
  }
  if (format.encrypted && encryption === undefined)
    throw new KvorumError(
      "config",
      `Cannot open data directory "${directory}": it is encrypted, and no key was given`,
    );
  return { isNew: false };
}

async function findNodeId(
  { platform, directory, encryption }: DataDirectoryOptions,
  wanted: string | undefined,
): Promise<NodeId> {
  const path = join(directory, "node-id");
  const stored = (await readAroundBadBlocks(platform.files, path))
    ?.toString("utf8")
    .trim()
    .toLowerCase();
  if (wanted === undefined && stored !== undefined) {
    if (!NODE_ID_PATTERN.test(stored))
      throw new CorruptError(path, `${JSON.stringify(stored.slice(0, 40))} is not a node id`);
    return asNodeId(stored);
  }
  const id = wanted?.toLowerCase() ?? newUuid(platform.random.bytes(16));
  if (!NODE_ID_PATTERN.test(id))
    throw new KvorumError("config", `Cannot use node id "${wanted}": it is not a UUID`);
  const store = (): Promise<void> => platform.files.replace(path, Buffer.from(id));
  if (stored === undefined) await store();
  else if (id !== stored) await applyAfterStartup(encryption, store);
  return asNodeId(id);
}

/** Formats random bytes as a version 4 UUID (RFC 9562 §5.4). */
function newUuid(bytes: Uint8Array): string {
  const copy = Buffer.from(bytes);
  copy[6] = ((copy[6] ?? 0) & 0x0f) | 0x40;
  copy[8] = ((copy[8] ?? 0) & 0x3f) | 0x80;
  return copy.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}
