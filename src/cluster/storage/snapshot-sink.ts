import { join } from "node:path";
import type { DiskSpaceGuard, FileSystem, FileWriter } from "../../lib/platform/index.ts";
import type { SnapshotMeta, SnapshotSink } from "../raft/index.ts";
import { SNAPSHOT_BLOCK_BYTES, SNAPSHOT_BYTES_PER_FSYNC } from "./limits.ts";
import { BlockChecksums, encodeStoredSnapshot, type StoredSnapshot } from "./snapshot-meta.ts";

export interface FileSnapshotSinkOptions {
  readonly files: FileSystem;
  readonly directory: string;
  readonly meta: SnapshotMeta;
  /** A sequence number that orders snapshots with the same index. */
  readonly number: number;
  readonly guard: DiskSpaceGuard;
  /** Called with the change in the number of bytes that the unfinished snapshot occupies. */
  readonly onResized: (bytes: number) => void;
  readonly onCommitted: (name: string, stored: StoredSnapshot) => Promise<void>;
}

/**
 * Writes a snapshot into a temporary directory, which is renamed as the last step of the commit.
 */
export class FileSnapshotSink implements SnapshotSink {
  readonly #options: FileSnapshotSinkOptions;
  readonly #temporary: string;
  readonly #state: FileWriter;
  readonly #checksums = new BlockChecksums(SNAPSHOT_BLOCK_BYTES);
  #sizeBytes = 0;
  #unsyncedBytes = 0;

  private constructor(options: FileSnapshotSinkOptions, temporary: string, state: FileWriter) {
    this.#options = options;
    this.#temporary = temporary;
    this.#state = state;
  }

  static async create(options: FileSnapshotSinkOptions): Promise<FileSnapshotSink> {
    const temporary = join(options.directory, `tmp-${getSnapshotName(options)}`);
    await options.files.makeDirectory(temporary);
    const stateFile = await options.files.create(join(temporary, "state.bin"));
    return new FileSnapshotSink(options, temporary, stateFile);
  }

  async write(chunk: Uint8Array): Promise<void> {
    await this.#options.guard.claim(chunk.length);
    this.#checksums.add(chunk);
    await this.#state.write(chunk);
    this.#options.onResized(chunk.length);
    this.#sizeBytes += chunk.length;
    this.#unsyncedBytes += chunk.length;
    if (this.#unsyncedBytes < SNAPSHOT_BYTES_PER_FSYNC) return;
    this.#unsyncedBytes = 0;
    await this.#state.sync();
  }

  async commit(): Promise<void> {
    const { files, directory, meta, onCommitted } = this.#options;
    await this.#state.sync();
    await this.#state.close();
    this.#checksums.end();
    const stored: StoredSnapshot = {
      meta,
      sizeBytes: this.#sizeBytes,
      blockBytes: SNAPSHOT_BLOCK_BYTES,
      blockCrcs: this.#checksums.crcs,
    };
    await files.replace(join(this.#temporary, "meta.json"), encodeStoredSnapshot(stored));
    const name = getSnapshotName(this.#options);
    await files.rename(this.#temporary, join(directory, name));
    this.#release();
    await onCommitted(name, stored);
  }

  async abort(): Promise<void> {
    try {
      await this.#state.close();
      await this.#options.files.remove(this.#temporary);
    } finally {
      this.#release();
    }
  }

  #release(): void {
    this.#options.onResized(-this.#sizeBytes);
    this.#sizeBytes = 0;
  }
}

function getSnapshotName({ meta, number }: FileSnapshotSinkOptions): string {
  return `${meta.term}-${meta.index}-${number}`;
}
