import { dirname, join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { LogContent, StorageScrubber } from "../raft/index.ts";
import type { DataEncryption } from "./encryption/data-encryption.ts";
import { findDamagedFile, isValueStored } from "./level/inspect.ts";
import type { LevelDbRaftLog } from "./level-log.ts";
import type { LogDatabase } from "./log-options.ts";
import { readAroundBadBlocks } from "./read-errors.ts";
import { markCovered, setAside } from "./set-aside.ts";
import type { FileSnapshotStore } from "./snapshot-store.ts";

export interface FileScrubberOptions {
  readonly files: FileSystem;
  /** The data directory. */
  readonly directory: string;
  /** The device that held the data directory when the log was opened. */
  readonly device: number | undefined;
  readonly nodeId: string | undefined;
  readonly encryption: DataEncryption | undefined;
  readonly log: LevelDbRaftLog;
  readonly snapshots: FileSnapshotStore;
  readonly createDatabase: (path: string) => Promise<LogDatabase>;
}

/** Rereads every file that the server needs for its next start. */
export class FileScrubber implements StorageScrubber {
  readonly #options: FileScrubberOptions;
  readonly #logDir: string;
  #listener: (() => void) | undefined;

  constructor(options: FileScrubberOptions) {
    this.#options = options;
    this.#logDir = join(options.directory, "raft", "log");
  }

  onDamage(listener: () => void): void {
    this.#listener = listener;
  }

  /** Reports whether LevelDB's files pass their own checksums, and calls the listener if not. */
  async areLogFilesIntact(): Promise<boolean> {
    const damage = await findDamagedFile(this.#options.files, this.#logDir).catch(
      (error: unknown) => {
        crashOnBug(error);
        return getErrorMessage(error);
      },
    );
    if (damage !== undefined) this.#listener?.();
    return damage === undefined;
  }

  async checkLog(): Promise<string | undefined> {
    const { files, log } = this.#options;
    await this.#checkDevice();
    const damage = await findDamagedFile(files, this.#logDir);
    if (damage !== undefined) return damage;
    // A compaction gives damaged bytes a valid checksum of LevelDB's, but not of the entry's.
    const problem = await log.findDamagedRecord((value) =>
      isValueStored(files, this.#logDir, value),
    );
    return problem && `"${this.#logDir}": ${problem}`;
  }

  async rewriteLog(content: LogContent): Promise<void> {
    const { files, directory, log, createDatabase } = this.#options;
    const freshDir = `${this.#logDir}.new`;
    // While `log` exists, a start takes `log.new` for an incomplete copy.
    await files.makeDirectory(this.#logDir, { private: true });
    await files.remove(freshDir);
    await files.makeDirectory(freshDir, { private: true });
    const fresh = await createDatabase(freshDir);
    try {
      await log.rewrite(content, fresh, async () => {
        const replaced = await setAside(files, directory, ["log"]);
        await files.rename(freshDir, this.#logDir);
        await markCovered(files, replaced);
      });
    } finally {
      await fresh.close();
      await finishLogRewrite(files, directory);
    }
  }

  async repairOtherFiles(takeSnapshot: () => Promise<unknown>): Promise<readonly string[]> {
    const { directory, encryption, snapshots } = this.#options;
    const wasRepaired = {
      "encryption.json": await encryption?.repairKeyFile(),
      "format.json": await encryption?.format.repair(),
      "node-id": await this.#repairNodeId(),
    };
    const found = Object.entries(wasRepaired).flatMap(([name, isRepaired]) =>
      isRepaired === true ? `"${join(directory, name)}": it is missing or has changed` : [],
    );
    return [...found, ...(await snapshots.check(takeSnapshot))];
  }

  /** Rejects if the disk has been unmounted, because a repair would write below its mount point. */
  async #checkDevice(): Promise<void> {
    const { directory, device, encryption } = this.#options;
    const files = encryption?.rawFiles ?? this.#options.files;
    if (device === undefined) return;
    let path = join(directory, "raft");
    while ((await files.size(path)) === undefined && dirname(path) !== path) path = dirname(path);
    if (((await files.space(path))?.device ?? device) !== device)
      throw new KvorumError("disk", `The disk of "${directory}" is no longer mounted`);
  }

  async #repairNodeId(): Promise<boolean> {
    const { files, directory, nodeId } = this.#options;
    const path = join(directory, "node-id");
    const stored = (await readAroundBadBlocks(files, path))?.toString("utf8").trim().toLowerCase();
    if (nodeId === undefined || stored === nodeId) return false;
    await files.replace(path, Buffer.from(nodeId));
    return true;
  }
}

/** Completes a rewrite that has set the old log aside, or else deletes its incomplete copy. */
export async function finishLogRewrite(files: FileSystem, dataDir: string): Promise<void> {
  const raftDir = join(dataDir, "raft");
  const names = await files.list(raftDir);
  if (!names.includes("log.new")) return;
  if (names.includes("log")) await files.remove(join(raftDir, "log.new"));
  else await files.rename(join(raftDir, "log.new"), join(raftDir, "log"));
}
