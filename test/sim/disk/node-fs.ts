import { dirname } from "node:path";
import { Readable, Writable } from "node:stream";
import { createSystemError } from "../sandbox/socket.ts";
import { BLOCK_BYTES, type OperationKind, type SimDisk } from "./disk.ts";
import type { SimFile } from "./file.ts";
import { type Inode, isDirectory } from "./file-tree.ts";
import type { Mount, MountTable } from "./mounts.ts";

const CAPACITY_BLOCKS = (100 * 1024 ** 3) / BLOCK_BYTES;

type Data = string | Uint8Array;
type Range = [offset?: number, length?: number, position?: number | null];

/** An open file or directory, with the methods of Node's `FileHandle`. */
class SimFileHandle {
  /** Callers only pass the descriptor on, so the handle stands for it. */
  readonly fd = this;
  readonly #mount: Mount;
  readonly #path: string;
  readonly #inode: Inode;
  readonly #appends: boolean;
  readonly #powerCuts: number;
  #position = 0;
  #isClosed = false;

  constructor(mount: Mount, path: string, flags: string) {
    const { tree } = mount.disk;
    const exists = tree.find(path) !== undefined;
    if (exists && flags.includes("x")) throw createSystemError(path, "EEXIST");
    this.#mount = mount;
    this.#powerCuts = mount.disk.powerCuts;
    this.#path = path;
    this.#appends = flags.includes("a");
    const startsEmpty = flags.includes("w") || (this.#appends && !exists);
    this.#inode = startsEmpty ? tree.createFile(path) : tree.get(path);
  }

  read(buffer: Buffer, ...[offset = 0, length = buffer.length - offset, position]: Range) {
    return this.#run("cached", () => {
      const start = position ?? this.#position;
      const bytesRead = this.#file.read(start, start + length).copy(buffer, offset);
      if (typeof position !== "number") this.#position += bytesRead;
      return { buffer, bytesRead };
    });
  }

  readFile(): Promise<Buffer> {
    return this.#run("cached", () => Buffer.from(this.#file.read(this.#position)));
  }

  write(data: Data, ...range: Range) {
    return this.#run("cached", () => ({ bytesWritten: this.writeSync(data, ...range) }));
  }

  writeSync(data: Data, ...[offset = 0, length, position]: Range): number {
    const all = typeof data === "string" ? Buffer.from(data) : data;
    const bytes = all.subarray(offset, offset + (length ?? all.length));
    const start = this.#appends ? this.#file.size : (position ?? this.#position);
    if (this.#mount.process.alive) this.#mount.disk.write(this.#file, bytes, start);
    if (typeof position !== "number") this.#position = start + bytes.length;
    return bytes.length;
  }

  truncate(size = 0): Promise<void> {
    return this.#run("cached", () => this.#file.resize(size));
  }

  stat() {
    return this.#run("cached", () => describeInode(this.#inode));
  }

  sync(): Promise<void> {
    return this.#run("sync", () => this.#mount.disk.tree.sync(this.#inode));
  }

  datasync(): Promise<void> {
    return this.sync();
  }

  createWriteStream(): Writable {
    return createFileWriter(Promise.resolve(this));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #file(): SimFile {
    if (isDirectory(this.#inode)) throw createSystemError(this.#path, "EISDIR");
    return this.#inode;
  }

  #run<T>(kind: OperationKind, operate: () => T): Promise<T> {
    if (this.#isClosed) return Promise.reject(createSystemError(this.#path, "EBADF"));
    const { disk, process } = this.#mount;
    return disk.run(process, kind, this.#path, () => {
      // An agent's files can be attributed to an operator's command, which outlives a power cut.
      if (disk.powerCuts !== this.#powerCuts) throw createSystemError(this.#path, "EIO");
      return operate();
    });
  }
}

/** The functions of `node:fs` that work on simulated disks. */
export const SYNCHRONOUS_FS = {
  writeSync: (handle: SimFileHandle, data: Data, ...range: Range) =>
    handle.writeSync(data, ...range),
};

/** Creates the streams of `node:fs`, with which commands read and write whole files. */
export function createFsStreams(mounts: Pick<MountTable, "resolve">) {
  const { open, readFile } = createFsPromises(mounts);
  async function* read(path: string): AsyncGenerator<Data> {
    yield await readFile(path);
  }
  return {
    createReadStream: (path: string) => Readable.from(read(path)),
    createWriteStream: (path: string) => createFileWriter(open(path, "w")),
  };
}

function createFileWriter(opening: Promise<SimFileHandle>): Writable {
  const use = (work: (file: SimFileHandle) => unknown, done: (error?: Error) => void): void =>
    void opening.then(work).then(() => done(), done);
  return new Writable({
    construct: (done) => use(() => undefined, done),
    write: (chunk: Buffer, _encoding, done) => use((file) => file.write(chunk), done),
    final: (done) => use((file) => file.sync(), done),
  });
}

/** Creates the functions of `node:fs/promises` that work on simulated disks. */
export function createFsPromises(mounts: Pick<MountTable, "resolve">) {
  const run = async <T>(path: string, operate: (disk: SimDisk) => T): Promise<T> => {
    const { disk, process } = mounts.resolve(path);
    return disk.run(process, "cached", path, () => operate(disk));
  };
  const open = (path: string, flags = "r"): Promise<SimFileHandle> =>
    run(path, () => new SimFileHandle(mounts.resolve(path), path, flags));
  const readFile = (path: string, encoding?: BufferEncoding): Promise<Data> =>
    run(path, ({ tree }) => {
      const content = tree.getFile(path).read();
      return encoding === undefined ? Buffer.from(content) : content.toString(encoding);
    });
  const writeFile = async (path: string, data: Data, { flag = "w", flush = false } = {}) => {
    await using file = await open(path, flag);
    await file.write(data);
    if (flush) await file.sync();
  };
  return {
    open,
    readFile,
    writeFile,
    appendFile: (path: string, data: Data, options?: object) =>
      writeFile(path, data, { flag: "a", ...options }),
    copyFile: async (from: string, to: string) => writeFile(to, await readFile(from)),
    stat: (path: string) => run(path, ({ tree }) => describeInode(tree.get(path))),
    realpath: (path: string) => run(path, ({ tree }) => tree.get(path) && path),
    statfs: (path: string) =>
      run(path, ({ full }) => ({
        bsize: BLOCK_BYTES,
        blocks: CAPACITY_BLOCKS,
        bavail: full ? 0 : CAPACITY_BLOCKS,
      })),
    readdir: (path: string, { withFileTypes = false } = {}) =>
      run(path, ({ tree }) =>
        Array.from(tree.getDirectory(path).entries, ([name, inode]) =>
          withFileTypes ? { name, ...describeInode(inode) } : name,
        ),
      ),
    mkdir: (path: string, { recursive = false } = {}) =>
      run(path, ({ tree }) => {
        if (!recursive) tree.getDirectory(dirname(path));
        if (!recursive && tree.find(path)) throw createSystemError(path, "EEXIST");
        return tree.makeDirectory(path);
      }),
    rename: (from: string, to: string) =>
      run(from, (disk) => {
        if (mounts.resolve(to).disk !== disk) throw createSystemError(to, "EXDEV");
        disk.tree.rename(from, to);
      }),
    rm: (path: string, { force = false } = {}) =>
      run(path, ({ tree }) => {
        if (!force) tree.get(path);
        tree.remove(path);
      }),
  };
}

function describeInode(inode: Inode) {
  return {
    dev: 1,
    uid: process.geteuid?.(),
    mode: 0o700,
    size: isDirectory(inode) ? BLOCK_BYTES : inode.size,
    isFile: () => !isDirectory(inode),
    isDirectory: () => isDirectory(inode),
  };
}
