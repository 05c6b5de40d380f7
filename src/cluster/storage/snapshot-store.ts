import { join } from "node:path";
import { crc32 } from "node:zlib";
import {
  type DiskSpace,
  DiskSpaceGuard,
  type FileSystem,
  getDiskReserveBytes,
  type Logger,
} from "../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { SnapshotMeta, SnapshotSink, SnapshotSource, SnapshotStore } from "../raft/index.ts";
import { CorruptError } from "./errors.ts";
import {
  OVERSIZED_SNAPSHOT_BYTES,
  OVERSIZED_SNAPSHOT_RATIO,
  SNAPSHOTS_RETAINED,
} from "./limits.ts";
import { isBadBlockError } from "./read-errors.ts";
import { decodeStoredSnapshot, type StoredSnapshot } from "./snapshot-meta.ts";
import { FileSnapshotSink } from "./snapshot-sink.ts";

export interface SnapshotStoreOptions {
  /** Returns the disk space that a compaction of the log can need. */
  readonly getCompactionBytes?: () => number;
  readonly files: FileSystem;
  readonly directory: string;
  readonly logger: Logger;
}

/**
 * A snapshot in its directory `<term>-<index>-<number>`, which holds `state.bin` and `meta.json`
 * (written last).
 */
interface SnapshotEntry extends StoredSnapshot {
  readonly name: string;
  readonly number: number;
}

/** Stores each snapshot as a directory of files. */
export class FileSnapshotStore implements SnapshotStore {
  readonly #options: SnapshotStoreOptions;
  /** The intact snapshots, newest first. */
  #snapshots: readonly SnapshotEntry[];
  /** The number of open readers per snapshot name. */
  readonly #readers = new Map<string, number>();
  #unusable: readonly string[];
  #nextNumber: number;
  /** Snapshots that end before this index are deleted, except for the newest. */
  #obsoleteBefore = 0;
  /** Bytes of the snapshots that are being written or deleted. */
  #transientBytes = 0;
  /** Settles when the deletions that have been started are finished. */
  #deleting: Promise<void> = Promise.resolve();

  private constructor(
    options: SnapshotStoreOptions,
    snapshots: readonly SnapshotEntry[],
    unusable: readonly string[],
  ) {
    this.#options = options;
    this.#snapshots = snapshots;
    this.#unusable = unusable;
    const numbers = [
      ...snapshots.map(({ number }) => number),
      ...unusable.map((name) => Number(/\d+$/.exec(name)?.[0] ?? 0)),
    ];
    this.#nextNumber = 1 + Math.max(0, ...numbers);
  }

  /**
   * Opens the store and verifies every snapshot without modifying it. Damaged snapshots are
   * ignored, so that an older snapshot can be used. Rejects with code `disk` if a file cannot be
   * read for a reason other than a bad block.
   */
  static async open(options: SnapshotStoreOptions): Promise<FileSnapshotStore> {
    const { files, directory, logger } = options;
    await files.makeDirectory(directory);
    const snapshots: SnapshotEntry[] = [];
    const unusable: string[] = [];
    for (const name of await files.list(directory)) {
      if (name.startsWith("tmp-")) unusable.push(name);
      const number = /^\d+-\d+-(\d+)$/.exec(name)?.[1];
      if (number === undefined) continue;
      // Sync the directory, in case the last process was killed after it had re-encrypted a file.
      await files.makeDirectory(join(directory, name));
      try {
        snapshots.push({
          ...(await verify(files, join(directory, name))),
          name,
          number: Number(number),
        });
      } catch (error) {
        if (!isDamage(error)) throw error;
        logger.warn("Found a damaged snapshot", { snapshot: join(directory, name), error });
        unusable.push(name);
      }
    }
    return new FileSnapshotStore(options, newestFirst(snapshots), unusable);
  }

  /**
   * Removes the half-written snapshots that `open` found, and renames damaged ones to `damaged-…`.
   * Only the last of those is kept.
   */
  async cleanUp(): Promise<void> {
    const { files, directory, logger } = this.#options;
    const names = this.#unusable;
    this.#unusable = [];
    for (const name of names) {
      if (name.startsWith("tmp-")) await files.remove(join(directory, name));
      else {
        const present = await files.list(directory);
        if (!present.includes(name)) continue;
        for (const older of present.filter((each) => each.startsWith("damaged-")))
          await files.remove(join(directory, older));
        await files.rename(join(directory, name), join(directory, `damaged-${name}`));
        logger.warn("Set aside a damaged snapshot", {
          snapshot: join(directory, `damaged-${name}`),
        });
      }
    }
  }

  /**
   * Rereads the snapshots, sets the damaged ones aside and describes their damage. The newest one
   * stays until `takeSnapshot` has replaced it.
   */
  async check(takeSnapshot: () => Promise<unknown>): Promise<readonly string[]> {
    const { files, directory } = this.#options;
    const found: string[] = [];
    for (const snapshot of this.#snapshots) {
      const path = join(directory, snapshot.name);
      const error = await verify(files, path).then(
        () => undefined,
        (cause: unknown) => {
          if (!isDamage(cause) && this.#snapshots.includes(snapshot)) throw cause;
          return cause instanceof CorruptError
            ? cause
            : new CorruptError(path, getErrorMessage(cause));
        },
      );
      // A snapshot that was deleted meanwhile is not damaged.
      if (error === undefined || !this.#snapshots.includes(snapshot)) continue;
      if (this.#snapshots[0] === snapshot) await takeSnapshot();
      if (this.#snapshots[0] === snapshot) throw new KvorumError("corrupt", error.damage);
      found.push(error.damage);
      if (!this.#snapshots.includes(snapshot)) continue;
      this.#snapshots = this.#snapshots.filter((each) => each !== snapshot);
      this.#unusable = [...this.#unusable, snapshot.name];
      await this.cleanUp();
    }
    return found;
  }

  /** The metadata of the intact snapshots, newest first. */
  get metas(): readonly SnapshotMeta[] {
    return this.#snapshots.map(({ meta }) => meta);
  }

  get newestBytes(): number {
    return this.#snapshots[0]?.sizeBytes ?? 0;
  }

  /** Disk space that a new snapshot can take over: that of older and unfinished snapshots. */
  get dispensableBytes(): number {
    const older = this.#snapshots.slice(1).filter(({ name }) => !this.#readers.has(name));
    return older.reduce((sum, { sizeBytes }) => sum + sizeBytes, this.#transientBytes);
  }

  /**
   * Deletes, in the background, the older snapshots that end before `index`. Call this when the log
   * is compacted up to `index`, because the server can then no longer start from them.
   */
  discardBefore(index: number): void {
    this.#obsoleteBefore = Math.max(this.#obsoleteBefore, index);
    void this.#prune();
  }

  /** Resolves when no snapshot is being deleted. */
  waitUntilIdle(): Promise<void> {
    return this.#deleting;
  }

  async create(meta: SnapshotMeta, expectedBytes = 0): Promise<SnapshotSink> {
    const number = this.#nextNumber++;
    const guard = new DiskSpaceGuard({
      ...this.#options,
      getKeptBytes: (space) => getKeptBytes(space, this.#options.getCompactionBytes?.() ?? 0),
      makeRoom: () => this.#prune(1),
    });
    if (expectedBytes > 0) await guard.expect(expectedBytes);
    return FileSnapshotSink.create({
      ...this.#options,
      meta,
      number,
      guard,
      onResized: (bytes) => {
        this.#transientBytes += bytes;
      },
      onCommitted: (name, stored) => this.#add({ ...stored, name, number }),
    });
  }

  async latest(): Promise<SnapshotSource | undefined> {
    const newest = this.#snapshots[0];
    if (newest === undefined) return undefined;
    this.#readers.set(newest.name, (this.#readers.get(newest.name) ?? 0) + 1);
    const path = join(this.#options.directory, newest.name, "state.bin");
    return new FileSnapshotSource(this.#options.files, path, newest, () =>
      this.#release(newest.name),
    );
  }

  async #add(added: SnapshotEntry): Promise<void> {
    this.#snapshots = newestFirst([added, ...this.#snapshots]);
    await this.#prune();
  }

  async #release(name: string): Promise<void> {
    const left = (this.#readers.get(name) ?? 1) - 1;
    if (left > 0) this.#readers.set(name, left);
    else this.#readers.delete(name);
    await this.#prune();
  }

  /** Deletes obsolete snapshots and those beyond the newest `retained`, unless they have readers. */
  #prune(retained = SNAPSHOTS_RETAINED): Promise<void> {
    const { newestBytes } = this;
    const maxBytes =
      newestBytes + Math.max(OVERSIZED_SNAPSHOT_BYTES, newestBytes * OVERSIZED_SNAPSHOT_RATIO);
    const old = this.#snapshots.filter(
      ({ name, meta, sizeBytes }, at) =>
        (at >= retained ||
          (at > 0 && (meta.index < this.#obsoleteBefore || sizeBytes > maxBytes))) &&
        !this.#readers.has(name),
    );
    assert(
      old.every((snapshot) => snapshot !== this.#snapshots[0]),
      "the newest snapshot stays",
    );
    this.#snapshots = this.#snapshots.filter((snapshot) => !old.includes(snapshot));
    for (const snapshot of old) {
      this.#transientBytes += snapshot.sizeBytes;
      this.#deleting = this.#deleting.then(() => this.#delete(snapshot));
    }
    return this.#deleting;
  }

  async #delete({ name, sizeBytes }: SnapshotEntry): Promise<void> {
    const { files, directory, logger } = this.#options;
    try {
      await files.remove(join(directory, name));
    } catch (error) {
      crashOnBug(error);
      logger.warn("Failed to delete an old snapshot", { error });
    } finally {
      this.#transientBytes -= sizeBytes;
    }
  }
}

/**
 * Returns the bytes that a snapshot must leave free. It may use half of the log's reserve, because
 * it is what lets the log be compacted. For the same reason, a small snapshot remains possible
 * after another program has used up most of the reserve. It also leaves room for a LevelDB
 * compaction that runs at the same time.
 */
function getKeptBytes(space: DiskSpace, compactionBytes: number): number {
  return Math.min(getDiskReserveBytes(space) / 2 + compactionBytes, space.freeBytes / 2);
}

/** Reads a snapshot in whole blocks and verifies each one. */
class FileSnapshotSource implements SnapshotSource {
  readonly meta: SnapshotMeta;
  readonly sizeBytes: number;
  readonly #files: FileSystem;
  readonly #path: string;
  readonly #stored: StoredSnapshot;
  readonly #onClose: () => Promise<void>;
  #block: { readonly number: number; readonly bytes: Buffer } | undefined;
  #closed = false;

  constructor(
    files: FileSystem,
    path: string,
    stored: StoredSnapshot,
    onClose: () => Promise<void>,
  ) {
    this.meta = stored.meta;
    this.sizeBytes = stored.sizeBytes;
    this.#files = files;
    this.#path = path;
    this.#stored = stored;
    this.#onClose = onClose;
  }

  async readAt(offset: number, length: number): Promise<Uint8Array> {
    const end = Math.min(offset + length, this.sizeBytes);
    const parts: Buffer[] = [];
    for (let at = offset; at < end; ) {
      const number = Math.floor(at / this.#stored.blockBytes);
      const block = await this.#readBlock(number);
      const from = at - number * this.#stored.blockBytes;
      const part = block.subarray(from, Math.min(block.length, from + end - at));
      parts.push(part);
      at += part.length;
    }
    return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#block = undefined;
    await this.#onClose();
  }

  async #readBlock(number: number): Promise<Buffer> {
    if (this.#block?.number === number) return this.#block.bytes;
    const bytes = await readBlock(this.#files, this.#path, this.#stored, number);
    this.#block = { number, bytes };
    return bytes;
  }
}

function isDamage(error: unknown): boolean {
  return isBadBlockError(error) || !(error instanceof KvorumError && error.code === "disk");
}

async function verify(files: FileSystem, directory: string): Promise<StoredSnapshot> {
  const meta = await files.read(join(directory, "meta.json"));
  if (meta === undefined) throw new Error("meta.json is missing");
  const stored = decodeStoredSnapshot(meta);
  const path = join(directory, "state.bin");
  const sizeBytes = await files.size(path);
  if (sizeBytes !== stored.sizeBytes)
    throw new Error(`state.bin has ${sizeBytes ?? "no"} bytes instead of ${stored.sizeBytes}`);
  for (let number = 0; number < stored.blockCrcs.length; number++)
    await readBlock(files, path, stored, number);
  return stored;
}

async function readBlock(
  files: FileSystem,
  path: string,
  stored: StoredSnapshot,
  number: number,
): Promise<Buffer> {
  const offset = number * stored.blockBytes;
  const blockLength = Math.min(stored.blockBytes, stored.sizeBytes - offset);
  const bytes = await files.readAt(path, offset, blockLength);
  if (crc32(bytes) !== stored.blockCrcs[number])
    throw new CorruptError(path, `the block at byte ${offset} fails its checksum`);
  return bytes;
}

function newestFirst(snapshots: readonly SnapshotEntry[]): readonly SnapshotEntry[] {
  return [...snapshots].sort(
    (a, b) => b.meta.index - a.meta.index || b.meta.term - a.meta.term || b.number - a.number,
  );
}
