import { fsyncSync } from "node:fs";
import { getSystemErrorName, promisify } from "node:util";
import { isMainThread } from "node:worker_threads";

/**
 * System calls that Node does not expose. Constants and struct layouts are those of 64-bit Linux.
 */
export interface SystemCalls {
  /**
   * Each function returns the raw result of its system call. After a negative result, `lastError`
   * returns the cause.
   */
  readonly socket: (family: number, type: number, protocol: number) => number;
  readonly close: (fd: number) => number;
  /** Ends the process without waiting for its threads. */
  readonly exit: (code: number) => void;
  readonly setns: (fd: number, type: number) => number;
  readonly bind: (fd: number, address: Uint8Array, bytes: number) => number;
  /** Calls `setsockopt` for an option whose value is an integer. */
  readonly setSocketOption: (fd: number, level: number, name: number, value: number) => number;
  readonly getsockopt: (
    fd: number,
    level: number,
    name: number,
    value: Uint8Array,
    bytes: Uint8Array,
  ) => number;
  readonly sendto: (
    fd: number,
    data: Uint8Array,
    bytes: number,
    flags: number,
    address: Uint8Array,
    addressBytes: number,
  ) => number;
  readonly recvmmsg: (
    fd: number,
    messages: bigint,
    count: number,
    flags: number,
    timeout: null,
  ) => number;
  readonly sendmmsg: (fd: number, messages: bigint, count: number, flags: number) => number;
  /** Runs on a worker thread because it can block on disk I/O. Does not set `lastError`. */
  readonly fallocate: (fd: number, mode: number, from: number, bytes: number) => Promise<number>;
  /** Returns the errno name of the last failed call, such as `EADDRINUSE`. */
  readonly lastError: () => string;
  /**
   * Allocates native memory at a fixed address, for structs that contain pointers. It stays valid
   * until `free` is called.
   */
  readonly memory: (bytes: number) => NativeMemory;
  readonly whenReadable: (fd: number, run: () => void) => { close(): void };
  /** Returns the free pages of glibc's heap to the system. Does nothing with another C library. */
  readonly trimMalloc: () => void;
}

export interface NativeMemory {
  readonly address: bigint;
  readonly bytes: Buffer;
  free(): void;
}

let found: Promise<SystemCalls | undefined> | undefined;

/**
 * Loads the system call bindings. Returns `undefined` on unsupported systems or if the optional
 * `koffi` package is not installed.
 */
export function loadSystemCalls(): Promise<SystemCalls | undefined> {
  found ??=
    process.platform === "linux" && ["x64", "arm64", "riscv64", "loong64"].includes(process.arch)
      ? load()
      : Promise.resolve(undefined);
  return found;
}

async function load(): Promise<SystemCalls | undefined> {
  try {
    const { default: koffi } = await import("koffi");
    const libc = koffi.load(null);
    const exit = libc.func("void _exit(int)");
    if (isMainThread) preventDeadlockAtExit(exit);
    const setsockopt = libc.func("int setsockopt(int, int, int, const void *, uint32_t)");
    const option = Buffer.alloc(4);
    return {
      socket: libc.func("int socket(int, int, int)"),
      close: libc.func("int close(int)"),
      exit,
      setns: libc.func("int setns(int, int)"),
      bind: libc.func("int bind(int, const void *, uint32_t)"),
      setSocketOption: (fd, level, name, value) => {
        option.writeInt32LE(value);
        return setsockopt(fd, level, name, option, option.length);
      },
      getsockopt: libc.func("int getsockopt(int, int, int, void *, void *)"),
      sendto: libc.func("intptr_t sendto(int, const void *, size_t, int, const void *, uint32_t)"),
      recvmmsg: libc.func("int recvmmsg(int, void *, unsigned int, int, void *)"),
      sendmmsg: libc.func("int sendmmsg(int, void *, unsigned int, int)"),
      fallocate: promisify<number, number, number, number, number>(
        libc.func("int fallocate(int, int, int64_t, int64_t)").async,
      ),
      lastError: () => getSystemErrorName(-koffi.errno()),
      memory: (length) => {
        const address = koffi.alloc("uint8_t", length);
        return {
          address,
          bytes: Buffer.from(koffi.view(address, length)),
          free: () => koffi.free(address),
        };
      },
      whenReadable: (fd, run) => koffi.node.poll(fd, { readable: true }, run),
      trimMalloc: () => {
        try {
          libc.func("int malloc_trim(size_t)")(0);
        } catch {
          // Only glibc has this function.
        }
      },
    };
  } catch {
    return undefined; // koffi is missing or does not support this system.
  }
}

/**
 * Skips the remaining exit handlers if standard error is on a failing disk. That of koffi syncs
 * standard error, and deadlocks when it reports the failure to the same stream.
 */
function preventDeadlockAtExit(exitNow: (code: number) => void): void {
  process.once("exit", (code) => {
    try {
      fsyncSync(2);
    } catch (error) {
      // Pipes and terminals cannot be synced, which koffi tolerates.
      if ((error as NodeJS.ErrnoException).code !== "EINVAL") exitNow(code);
    }
  });
}
