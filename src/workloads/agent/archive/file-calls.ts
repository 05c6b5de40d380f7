import { getSystemErrorName, promisify } from "node:util";
import { KvorumError } from "../../../lib/util/errors.ts";

/** Linux's limit for the value of an extended attribute, and for the list of their names. */
const MAX_XATTR_BYTES = 64 * 1024;

const SEEK_DATA = 3;
const SEEK_HOLE = 4;
const NUL = Buffer.alloc(1);

/** File system calls that Node does not expose. None of them follows a symbolic link. */
export interface FileCalls {
  /** Returns the first range with data at or after `offset`, or `undefined` if there is none. */
  findData(fd: number, offset: number): { start: number; end: number } | undefined;
  makeFifo(path: Buffer): void;
  /** Returns no attributes if the file system does not support them. */
  readXattrs(path: Buffer): Map<string, string>;
  writeXattr(path: Buffer, name: string, value: string): void;
  /** Writes all changes of the descriptor's file system to disk. */
  syncFileSystem(fd: number): Promise<void>;
}

/** Returns `undefined` if the optional `koffi` package is missing or does not support the system. */
export async function loadFileCalls(): Promise<FileCalls | undefined> {
  try {
    return bindFileCalls((await import("koffi")).default);
  } catch {
    return undefined;
  }
}

function bindFileCalls(koffi: typeof import("koffi").default): FileCalls {
  const libc = koffi.load(null);
  const lseek = libc.func("int64_t lseek(int, int64_t, int)");
  const mkfifo = libc.func("int mkfifo(const void *, uint32_t)");
  const list = libc.func("intptr_t llistxattr(const void *, void *, size_t)");
  const get = libc.func("intptr_t lgetxattr(const void *, const void *, void *, size_t)");
  const set = libc.func("int lsetxattr(const void *, const void *, const void *, size_t, int)");
  const syncfs = promisify<number, number>(libc.func("int syncfs(int)").async);
  const scratch = Buffer.alloc(MAX_XATTR_BYTES);
  const terminate = (text: Buffer | string): Buffer =>
    Buffer.concat([typeof text === "string" ? Buffer.from(text, "latin1") : text, NUL]);
  const check = (call: string, result: number, allowedCodes: readonly string[] = []): number => {
    if (result >= 0) return Number(result);
    const code = getSystemErrorName(-koffi.errno());
    if (allowedCodes.includes(code)) return -1;
    throw Object.assign(new Error(`${code}: ${call} failed`), { code });
  };
  return {
    findData(fd, offset) {
      const start = check("lseek", lseek(fd, offset, SEEK_DATA), ["ENXIO"]);
      return start < 0 ? undefined : { start, end: check("lseek", lseek(fd, start, SEEK_HOLE)) };
    },
    makeFifo: (path) => void check("mkfifo", mkfifo(terminate(path), 0o600)),
    readXattrs(path) {
      const file = terminate(path);
      const listed = check("listxattr", list(file, scratch, scratch.length), ["ENOTSUP", "ENOENT"]);
      const names = scratch.toString("latin1", 0, Math.max(0, listed)).split("\0").slice(0, -1);
      const read = (name: string): [string, string] => {
        const length = check("getxattr", get(file, terminate(name), scratch, scratch.length));
        return [name, scratch.toString("latin1", 0, length)];
      };
      return new Map(names.sort().map(read));
    },
    writeXattr: (path, name, value) =>
      void check(
        "setxattr",
        set(terminate(path), terminate(name), terminate(value), value.length, 0),
      ),
    async syncFileSystem(fd) {
      if ((await syncfs(fd)) < 0) throw new KvorumError("disk", "cannot write the data to disk");
    },
  };
}
