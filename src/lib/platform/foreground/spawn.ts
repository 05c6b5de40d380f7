// Starts a program with posix_spawn(3). Node's `spawn` takes only UTF-8 text, resets ignored
// signals, and reports a program that a real-time signal has ended as successful.
import { existsSync, constants as fileConstants, readdirSync } from "node:fs";
import { constants } from "node:os";
import { getSystemErrorName } from "node:util";
import { hasProcFileSystem } from "../process/process-table.ts";
import type { InheritedState } from "./inherited-state.ts";
import type { NativeCalls } from "./native-calls.ts";
import { MIN_TREE_MARK } from "./process-tree.ts";

const { EACCES, ENOENT, ENOEXEC } = constants.errno;
const DEFAULT_PATH = "/bin:/usr/bin";
/** Enough for each opaque struct of glibc and musl that this file uses. */
const STRUCT_BYTES = 512;
const POINTER_BYTES = 8;
const POSIX_SPAWN_SETSIGDEF = 4;
const POSIX_SPAWN_SETSIGMASK = 8;
const RLIMIT_RSS = 5;
const RLIMIT_NOFILE = 7;
const F_SETFD = 2;
const F_GETFL = 3;
const F_SETFL = 4;
const FD_CLOEXEC = 1;
const SIG_IGN = 1n;
const WNOHANG = 1;
/** Keeps the event loop alive, which a signal listener does not. */
const EXIT_POLL_INTERVAL_MS = 60_000;

export interface SpawnRequest {
  readonly argv: readonly Buffer[];
  /** The `NAME=VALUE` entries. */
  readonly variables: readonly Buffer[];
  /** The directories in which to search the executable. */
  readonly path: string | undefined;
  /** Whether the program inherits standard input. Otherwise, it reads /dev/null. */
  readonly hasInput: boolean;
  readonly inherited: InheritedState;
  /** The mark of the program's `ProcessTree`. */
  readonly mark: number;
}

export type ExitStatus = { readonly code: number } | { readonly signal: number };

export interface SpawnedProcess {
  readonly pid: number;
  readonly exited: Promise<ExitStatus>;
}

type Undo = () => void;

/**
 * Starts a program in this process group, with the state that this process has inherited. Returns
 * a system error if it cannot be started.
 */
export function spawnWithInheritedState(
  calls: NativeCalls,
  request: SpawnRequest,
): SpawnedProcess | Error {
  const { descriptors, ignoredSignals, openFileLimit } = request.inherited;
  // Some builds of OpenSSL keep /dev/urandom open without this flag.
  if (hasProcFileSystem())
    for (const fd of readdirSync("/proc/self/fd")) calls.fcntl(Number(fd), F_SETFD, FD_CLOEXEC);
  // posix_spawn has no attributes for these, so this process adopts them during the call.
  const undos = [
    ...[0, 1, 2, ...descriptors].map((fd) => shareDescriptor(calls, fd)),
    ...ignoredSignals.map((signal) => ignoreSignal(calls, signal)),
    setSoftLimit(calls, RLIMIT_NOFILE, (current) => openFileLimit ?? current),
    setSoftLimit(calls, RLIMIT_RSS, (current) =>
      current >= MIN_TREE_MARK ? BigInt(request.mark) : current,
    ),
  ];
  const result = searchAndSpawn(calls, request);
  for (const undo of undos) undo();
  if (result > 0) return { pid: result, exited: waitForExit(calls, result) };
  const code = getSystemErrorName(result);
  return Object.assign(new Error(`spawn ${code}`), { code, errno: result, syscall: "spawn" });
}

/** Finds the executable as execvp(3) does. Returns the PID, or a negative error number. */
function searchAndSpawn(calls: NativeCalls, request: SpawnRequest): number {
  const { argv: [name = Buffer.of(), ...args] = [], path = DEFAULT_PATH } = request;
  const inDirectory = (directory: string): Buffer =>
    Buffer.concat([Buffer.from(`${directory || "."}/`), name]);
  const candidates = name.includes("/")
    ? [name]
    : path.split(":").map(inDirectory).filter(existsSync);
  let error = -ENOENT;
  for (const file of candidates) {
    const result = spawnFile(calls, file, request);
    if (result === -ENOEXEC) {
      const shell = Buffer.from("/bin/sh");
      return spawnFile(calls, shell, { ...request, argv: [shell, file, ...args] });
    }
    if (result === -EACCES) error = result;
    else if (result !== -ENOENT) return result;
  }
  return error;
}

function spawnFile(calls: NativeCalls, file: Buffer, request: SpawnRequest): number {
  const defaultSignals = Buffer.alloc(STRUCT_BYTES);
  const ignored = request.inherited.ignoredSignals.map((signal) => 1n << BigInt(signal - 1));
  defaultSignals.writeBigInt64LE(BigInt.asIntN(64, ~ignored.reduce((all, bit) => all | bit, 0n)));
  const attributes = Buffer.alloc(STRUCT_BYTES);
  calls.initAttributes(attributes);
  calls.setDefaultSignals(attributes, defaultSignals);
  calls.setSignalMask(attributes, Buffer.alloc(STRUCT_BYTES));
  calls.setFlags(attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
  const actions = Buffer.alloc(STRUCT_BYTES);
  calls.initActions(actions);
  if (!request.hasInput)
    calls.addOpen(actions, 0, Buffer.from("/dev/null\0"), fileConstants.O_RDONLY, 0);
  using argv = createStringArray(calls, request.argv);
  using envp = createStringArray(calls, request.variables);
  const pid = Buffer.alloc(4);
  const path = Buffer.concat([file, Buffer.of(0)]);
  const error = calls.spawn(pid, path, actions, attributes, argv.address, envp.address);
  calls.destroyActions(actions);
  return error === 0 ? pid.readInt32LE() : -error;
}

/** Allocates a `char *[]` that ends with a null pointer, followed by its strings. */
function createStringArray(
  calls: NativeCalls,
  strings: readonly Buffer[],
): Disposable & { readonly address: bigint } {
  let offset = (strings.length + 1) * POINTER_BYTES;
  const size = strings.reduce((sum, { length }) => sum + length + 1, offset);
  const { address, bytes, free } = calls.memory(size);
  bytes.fill(0);
  for (const [index, string] of strings.entries()) {
    bytes.writeBigUInt64LE(address + BigInt(offset), index * POINTER_BYTES);
    offset += string.copy(bytes, offset) + 1;
  }
  return { address, [Symbol.dispose]: free };
}

/** Node marks inherited descriptors as close-on-exec, and makes standard streams non-blocking. */
function shareDescriptor(calls: NativeCalls, fd: number): Undo {
  if (fd <= 2) calls.fcntl(fd, F_SETFL, calls.fcntl(fd, F_GETFL, 0) & ~fileConstants.O_NONBLOCK);
  calls.fcntl(fd, F_SETFD, 0);
  return () => calls.fcntl(fd, F_SETFD, FD_CLOEXEC);
}

function ignoreSignal(calls: NativeCalls, signal: number): Undo {
  // Ignoring SIGCHLD would discard the status of any child that exits in the meantime.
  if (signal === constants.signals.SIGCHLD) return () => undefined;
  const [action, previous] = [Buffer.alloc(STRUCT_BYTES), Buffer.alloc(STRUCT_BYTES)];
  action.writeBigUInt64LE(SIG_IGN);
  calls.sigaction(signal, action, previous);
  return () => calls.sigaction(signal, previous, null);
}

function setSoftLimit(
  calls: NativeCalls,
  resource: number,
  choose: (current: bigint) => bigint,
): Undo {
  const previous = Buffer.alloc(16);
  calls.getrlimit(resource, previous);
  const limits = Buffer.from(previous);
  limits.writeBigUInt64LE(choose(previous.readBigUInt64LE()));
  calls.setrlimit(resource, limits);
  return () => calls.setrlimit(resource, previous);
}

function waitForExit(calls: NativeCalls, pid: number): Promise<ExitStatus> {
  return new Promise((resolve) => {
    const check = (): void => {
      const status = Buffer.alloc(4);
      if (calls.waitpid(pid, status, WNOHANG) !== pid) return;
      clearInterval(poll);
      process.off("SIGCHLD", check);
      const signal = status.readUInt8(0) & 0x7f;
      resolve(signal === 0 ? { code: status.readUInt8(1) } : { signal });
    };
    const poll = setInterval(check, EXIT_POLL_INTERVAL_MS);
    process.on("SIGCHLD", check);
    // The program may have exited already. Until this check, the caller can still inspect it.
    setImmediate(check);
  });
}
