import type { RaftLog, SnapshotStore } from "../raft/index.ts";
import type { FormatVersionFile } from "./format.ts";

/**
 * Reads the log version (the schema version) from log entries and snapshots, which the storage
 * layer cannot parse itself.
 */
export interface LogVersionReader {
  entryVersion(data: Uint8Array): number;
  snapshotVersion(firstChunk: Uint8Array): number;
}

/**
 * Raises the data directory's format version before writing a log entry or snapshot that has a
 * newer log version. An older Kvorum build then refuses to open the directory, rather than failing
 * on data that it cannot parse.
 */
export class FormatVersionUpgrader {
  readonly #file: FormatVersionFile;
  readonly #versions: LogVersionReader;
  /**
   * The highest log version that `format.json` is known to support. Data up to this version can be
   * written without updating the file. All formats support version 1.
   */
  #covered = 1;

  constructor(file: FormatVersionFile, versions: LogVersionReader) {
    this.#versions = versions;
    this.#file = file;
  }

  wrapWrite(write: RaftLog["write"]): RaftLog["write"] {
    return (batch) => {
      let version = 0;
      for (const entry of batch.entries)
        if (entry.kind === "command")
          version = Math.max(version, this.#versions.entryVersion(entry.data));
      return version <= this.#covered
        ? write(batch)
        : this.#cover(version).then(() => write(batch));
    };
  }

  wrapSnapshots(snapshots: SnapshotStore): SnapshotStore {
    return {
      latest: () => snapshots.latest(),
      create: async (meta, expectedBytes) => {
        const sink = await snapshots.create(meta, expectedBytes);
        let isFirst = true;
        return {
          write: async (chunk) => {
            if (isFirst) await this.#cover(this.#versions.snapshotVersion(chunk));
            isFirst = false;
            await sink.write(chunk);
          },
          commit: () => sink.commit(),
          abort: () => sink.abort(),
        };
      },
    };
  }

  async #cover(logVersion: number): Promise<void> {
    if (logVersion <= this.#covered) return;
    await this.#file.update({ logVersion });
    this.#covered = Math.max(this.#covered, logVersion);
  }
}
