import type { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { FaultProfile } from "../fault-profile.ts";
import { createSystemError } from "../sandbox/socket.ts";
import type { SimFile } from "./file.ts";
import { FileTree, isDirectory } from "./file-tree.ts";

export const BLOCK_BYTES = 4096;

/** A copy of a disk, by path below its mount point. Directories have no content. */
export type DiskImage = ReadonlyMap<string, Buffer | undefined>;

/** Whether an operation waits for the device, or only for the page cache. */
export type OperationKind = "sync" | "cached";

/** One machine's disk, with its latency and faults. It survives restarts. */
export class SimDisk {
  /** All machines share one `node:fs`, so the first part of a path selects the disk. */
  readonly mountPoint: string;
  readonly dataDir: string;
  readonly tree: FileTree;
  readonly random: SimRandom;
  weather: FaultProfile;
  /** Additional latency of each sync while the disk is slow. */
  slowMs = 0;
  /** The fraction of syncs that fail with EIO. */
  syncErrorRate = 0;
  full = false;
  /** Whether synced data was damaged. Only then may a server report corruption. */
  isDamaged = false;
  /** Called before each operation takes effect. A test may cut the power here. */
  onOperation: ((kind: OperationKind, path: string) => void) | undefined;
  powerCuts = 0;
  #hangs = 0;
  readonly #blocked: (() => void)[] = [];

  constructor(number: number, random: SimRandom, weather: FaultProfile) {
    this.mountPoint = `/disk${number}`;
    this.dataDir = `${this.mountPoint}/data`;
    this.tree = new FileTree(this.mountPoint);
    this.random = random;
    this.weather = weather;
  }

  /** Runs `operate` after the disk's latency. Never settles if the process dies first. */
  run<T>(process: SimProcess, kind: OperationKind, path: string, operate: () => T): Promise<T> {
    const { random, weather, slowMs } = this;
    const ms =
      kind === "sync" ? random.between(...weather.syncMs) + slowMs : random.between(0.01, 0.1);
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        if (this.#hangs > 0) {
          this.#blocked.push(() => process.schedule(0, "io", finish));
          return;
        }
        this.onOperation?.(kind, path);
        try {
          if (!process.alive) return;
          if (kind === "sync" && this.syncErrorRate > 0 && random.chance(this.syncErrorRate))
            throw createSystemError(path, "EIO");
          resolve(operate());
        } catch (error) {
          reject(error);
        }
      };
      process.schedule(ms, "io", finish);
    });
  }

  /** Writes to the page cache. A full disk takes a part of an append, and throws `ENOSPC`. */
  write(file: SimFile, bytes: Uint8Array, position = file.size): void {
    const fits = !this.full || position + bytes.length <= file.size;
    file.write(fits ? bytes : bytes.subarray(0, this.random.int(bytes.length)), position);
    if (!fits) throw createSystemError("write", "ENOSPC");
  }

  /** Blocks all operations until the result is disposed. */
  hang(): Disposable {
    this.#hangs++;
    return {
      [Symbol.dispose]: () => {
        this.#hangs--;
        for (const retry of this.#blocked.splice(0)) retry();
      },
    };
  }

  losePower(): void {
    this.powerCuts++;
    this.tree.losePower(this.random);
  }

  /** Returns the paths of the files below a directory that are not empty. */
  listFiles(directory: string): string[] {
    const all = [...this.tree.walk(directory)];
    return all.flatMap(([path, inode]) => (isDirectory(inode) || inode.size === 0 ? [] : [path]));
  }

  /** Flips one bit of the byte at `offset`, which defaults to a random one. */
  flipBit(path: string, offset = this.#pickOffset(path)): void {
    const content = this.#openForDamage(path);
    content.writeUInt8(content.readUInt8(offset) ^ (1 << this.random.int(8)), offset);
  }

  /** Zeroes the block that contains `offset`, which defaults to a random one. */
  zeroBlock(path: string, offset = this.#pickOffset(path)): void {
    const start = offset - (offset % BLOCK_BYTES);
    const content = this.#openForDamage(path);
    content.subarray(start, start + BLOCK_BYTES).fill(0);
  }

  /** Makes reads of the block that contains `offset` fail with EIO. */
  breakBlock(path: string, offset = this.#pickOffset(path)): void {
    const start = offset - (offset % BLOCK_BYTES);
    this.zeroBlock(path, offset);
    this.tree.getFile(path).badRanges.push([start, start + BLOCK_BYTES]);
  }

  /** Copies all files at one instant, including their unsynced data. */
  copyImage(): DiskImage {
    const image = new Map<string, Buffer | undefined>();
    for (const [path, inode] of this.tree.walk()) {
      const content = isDirectory(inode) ? undefined : Buffer.from(inode.content);
      image.set(path.slice(this.mountPoint.length), content);
    }
    return image;
  }

  /** Replaces all files with an image of any disk. The machine must be down. */
  restoreImage(image: DiskImage): void {
    const { tree, mountPoint } = this;
    tree.remove(mountPoint);
    for (const [path, content] of image) {
      if (content === undefined) tree.makeDirectory(mountPoint + path);
      else tree.createFile(mountPoint + path).write(content, 0);
    }
    tree.syncAll();
    this.isDamaged = false;
  }

  wipe(): void {
    this.restoreImage(new Map());
  }

  #pickOffset(path: string): number {
    return this.random.int(this.tree.getFile(path).size);
  }

  #openForDamage(path: string): Buffer {
    // Data decays long after it was written, when `raft/synced` has reached the disk as well.
    this.tree.syncAll();
    this.isDamaged = true;
    return this.tree.getFile(path).content;
  }
}
