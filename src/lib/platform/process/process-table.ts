import { execFile } from "node:child_process";
import { readdir, readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { coalesceConcurrentCalls } from "../../util/async/coalesce-runs.ts";
import { mapConcurrently } from "../../util/async/concurrency-limiter.ts";
import { getSystemErrorCode } from "../dial/index.ts";
import { tryReadText } from "../fs/read-text.ts";
import { PROCESS_SCAN_CONCURRENCY } from "../limits.ts";

export const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";

/** A live process of this machine. */
export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  /** The session ID on Linux, and the process group ID elsewhere. */
  readonly session: number;
  /**
   * The soft RLIMIT_LOCKS value, which Kvorum uses to identify the task that a process belongs to.
   * Empty if unknown.
   */
  readonly lockLimit: string;
  /** KVORUM_TASK_ID in the process's environment. Empty if unknown. */
  readonly taskId: string;
}

/** Lists the machine's processes. No scan that began before the call is used for its result. */
export const listProcesses: () => Promise<readonly ProcessEntry[]> = coalesceConcurrentCalls(() =>
  process.platform === "linux" ? scanProc() : scanWithPs(),
);

/** Returns the parent of a process, or `undefined` if the process has exited. */
export async function getParentPid(pid: number): Promise<number | undefined> {
  if (process.platform === "linux") return (await readStat(pid))?.parent;
  return (await listProcesses()).find((entry) => entry.pid === pid)?.parent;
}

/** Sends a signal. Returns false if the process has exited or belongs to another user. */
export function sendSignal(pid: number, signal: number | NodeJS.Signals): boolean {
  try {
    return pid > 0 && process.kill(pid, signal);
  } catch {
    return false; // ESRCH or EPERM
  }
}

async function scanProc(): Promise<readonly ProcessEntry[]> {
  const pids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name)).map(Number);
  const entries = await mapConcurrently(pids, PROCESS_SCAN_CONCURRENCY, readEntry);
  return entries.filter((entry) => entry !== undefined);
}

async function readEntry(pid: number): Promise<ProcessEntry | undefined> {
  const stat = await readStat(pid);
  if (stat === undefined) return undefined;
  const [limits, environ] = await Promise.all([readProc(pid, "limits"), readProc(pid, "environ")]);
  const [, lockLimit = ""] = /^Max file locks\s+(\d+)/m.exec(limits) ?? [];
  const variable = environ.split("\0").find((line) => line.startsWith("KVORUM_TASK_ID="));
  return { pid, ...stat, lockLimit, taskId: variable?.slice("KVORUM_TASK_ID=".length) ?? "" };
}

/** Parses /proc/PID/stat (proc(5)). Returns `undefined` for exited processes and kernel threads. */
async function readStat(
  pid: number,
): Promise<Pick<ProcessEntry, "parent" | "session"> | undefined> {
  const text = await readProc(pid, "stat");
  if (text === "") return undefined;
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [state, parent, , session, , , flags] = fields;
  const isKernelThread = (Number(flags) & 0x200000) !== 0;
  // The kernel shows a process as a zombie once its main thread exits, even if other threads are
  // still running. Check the thread count as well.
  const hasExited = (state === "Z" || state === "X") && Number(fields[17]) <= 1;
  return isKernelThread || hasExited
    ? undefined
    : { parent: Number(parent), session: Number(session) };
}

async function readProc(pid: number, name: string): Promise<string> {
  try {
    return await readFile(`/proc/${pid}/${name}`, "latin1");
  } catch (error) {
    // Rethrow file descriptor exhaustion errors. Otherwise, the caller would conclude that the
    // process has exited.
    if (getSystemErrorCode(error) === "EMFILE" || getSystemErrorCode(error) === "ENFILE")
      throw error;
    return "";
  }
}

async function scanWithPs(): Promise<readonly ProcessEntry[]> {
  const columns = ["pid=", "ppid=", "pgid=", "stat="].flatMap((column) => ["-o", column]);
  const { stdout } = await promisify(execFile)("/bin/ps", ["-A", ...columns], {
    maxBuffer: 1 << 26,
  });
  return [...stdout.matchAll(/^\s*(\d+)\s+(\d+)\s+(\d+)\s+[^Z\s]/gm)].map(
    ([, pid, parent, group]) => ({
      pid: Number(pid),
      parent: Number(parent),
      session: Number(group),
      lockLimit: "",
      taskId: "",
    }),
  );
}

/**
 * Returns an identity that survives PID reuse: `pid start boot`, where `start` is the start time in
 * clock ticks since boot and `boot` is the boot ID. Both are 0 on systems without /proc.
 */
export async function getProcessIdentity(pid: number): Promise<string> {
  const status = await tryReadText(`/proc/${pid}/stat`);
  const boot = (await tryReadText(BOOT_ID_PATH))?.trim();
  // The second field is the command name in parentheses and can contain any character. The start
  // time is the 20th field after it.
  const start = status?.slice(status.lastIndexOf(")") + 2).split(" ")[19];
  return `${pid} ${start ?? 0} ${boot || 0}\n`;
}

/** Reports whether the process with this identity is still running. */
export async function isProcessAlive(identity: string): Promise<boolean> {
  const pid = Number.parseInt(identity, 10);
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (getSystemErrorCode(error) !== "EPERM") return false;
  }
  return (await getProcessIdentity(pid)) === identity && !(await isZombie(pid));
}

/**
 * Reports whether a process has exited but not yet been reaped. Such a process holds no resources.
 */
async function isZombie(pid: number): Promise<boolean> {
  const status = await tryReadText(`/proc/${pid}/stat`);
  const state = status?.slice(status.lastIndexOf(")") + 2)[0];
  return state === "Z" || state === "X";
}
