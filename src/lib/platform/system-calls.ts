import { getSystemErrorName, promisify } from "node:util";

/** What Node has no way to ask the system for. Numbers and layouts are those of Linux on processors of 64 bits. */
export interface SystemCalls {
  /** Each gives what the call gives; below 0 it failed, and `fault` names why. */
  readonly socket: (family: number, type: number, protocol: number) => number;
  readonly close: (fd: number) => number;
  readonly bind: (fd: number, address: Uint8Array, bytes: number) => number;
  readonly setsockopt: (fd: number, level: number, name: number, value: Uint8Array, bytes: number) => number;
  readonly getsockopt: (fd: number, level: number, name: number, value: Uint8Array, bytes: Uint8Array) => number;
  readonly sendto: (fd: number, data: Uint8Array, bytes: number, flags: number, address: Uint8Array, addressBytes: number) => number;
  readonly recvmmsg: (fd: number, messages: bigint, count: number, flags: number, timeout: null) => number;
  readonly sendmmsg: (fd: number, messages: bigint, count: number, flags: number) => number;
  readonly recv: (fd: number, data: Uint8Array, bytes: number, flags: number) => number;
  /** Not on this thread: it may wait for the disk. Its fault has no name. */
  readonly fallocate: (fd: number, mode: number, from: number, bytes: number) => Promise<number>;
  /** Name of the last call's fault, such as `EADDRINUSE`. */
  readonly fault: () => string;
  /** Memory that stays where it is, for structures that point to each other. For the life of the process, or until `free`. */
  readonly memory: (bytes: number) => Memory;
  readonly whenReadable: (fd: number, run: () => void) => { close(): void };
}

export interface Memory {
  readonly address: bigint;
  readonly bytes: Buffer;
  free(): void;
}

let found: Promise<SystemCalls | undefined> | undefined;

/** `undefined` on other systems, and where the optional package `koffi` was not installed: then one does without. */
export function systemCalls(): Promise<SystemCalls | undefined> {
  found ??= process.platform === "linux" && ["x64", "arm64", "riscv64", "loong64"].includes(process.arch) ? load() : Promise.resolve(undefined);
  return found;
}

async function load(): Promise<SystemCalls | undefined> {
  try {
    const { default: koffi } = await import("koffi");
    const libc = koffi.load(null);
    return {
      socket: libc.func("int socket(int, int, int)"),
      close: libc.func("int close(int)"),
      bind: libc.func("int bind(int, const void *, uint32_t)"),
      setsockopt: libc.func("int setsockopt(int, int, int, const void *, uint32_t)"),
      getsockopt: libc.func("int getsockopt(int, int, int, void *, void *)"),
      sendto: libc.func("intptr_t sendto(int, const void *, size_t, int, const void *, uint32_t)"),
      recvmmsg: libc.func("int recvmmsg(int, void *, unsigned int, int, void *)"),
      sendmmsg: libc.func("int sendmmsg(int, void *, unsigned int, int)"),
      recv: libc.func("intptr_t recv(int, void *, size_t, int)"),
      fallocate: promisify<number, number, number, number, number>(libc.func("int fallocate(int, int, int64_t, int64_t)").async),
      fault: () => getSystemErrorName(-koffi.errno()),
      memory: (length) => {
        const address = koffi.alloc("uint8_t", length);
        return { address, bytes: Buffer.from(koffi.view(address, length)), free: () => koffi.free(address) };
      },
      whenReadable: (fd, run) => koffi.node.poll(fd, { readable: true }, run),
    };
  } catch {
    return undefined; // not installed, or not for this system
  }
}
