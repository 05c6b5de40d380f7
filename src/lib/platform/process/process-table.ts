import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { coalesceConcurrentCalls } from "../../util/async/coalesce-runs.ts";
import { mapConcurrently } from "../../util/async/concurrency-limiter.ts";
import { KvorumError, wrapError } from "../../util/errors.ts";
import { getSystemErrorCode } from "../dial/index.ts";
import { readTextOrEmpty } from "../fs/read-text.ts";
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

/** Reports whether processes can be read from /proc. Otherwise, ps(1) lists them. */
export function hasProcFileSystem(): boolean {
  return existsSync("/proc/self/stat");
}

/** Lists the machine's processes. No scan that began before the call is used for its result. */
export const listProcesses: () => Promise<readonly ProcessEntry[]> = coalesceConcurrentCalls(() =>
  hasProcFileSystem() ? scanProc() : scanWithPs(),
);

/** Returns the parent of a process, or `undefined` if the process has exited. */
export async function getParentPid(pid: number): Promise<number | undefined> {
  if (hasProcFileSystem()) return (await readStat(pid))?.parent;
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

/** Returns columns of ps(1) for the selected processes. Rejects with `unavailable` if it fails. */
async function runPs(selection: readonly string[], columns: readonly string[]): Promise<string> {
  const args = [...selection, ...columns.flatMap((column) => ["-o", `${column}=`])];
  const options = { maxBuffer: 1 << 26, env: { LC_ALL: "C", TZ: "UTC" } };
  try {
    return (await promisify(execFile)("/bin/ps", args, options)).stdout;
  } catch (error) {
    // ps exits with 1 and prints nothing if no process matches.
    const isSilent = error instanceof Error && "stderr" in error && error.stderr === "";
    if (isSilent && "code" in error && error.code === 1) return "";
    throw wrapError("unavailable", "Cannot list processes with /bin/ps", error);
  }
}

async function scanWithPs(): Promise<readonly ProcessEntry[]> {
  const stdout = await runPs(["-A"], ["pid", "ppid", "pgid", "stat"]);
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
 * Returns an identity that survives PID reuse: `pid start boot`. With /proc, these are the start
 * time in clock ticks since boot, and the boot ID. Elsewhere, they are the Unix time of the start,
 * and 0. Rejects with `unavailable` if the process table cannot be read.
 */
export async function getProcessIdentity(pid: number): Promise<string> {
  return (await readIdentity(pid)) ?? formatUnknownIdentity(pid);
}

/** Returns an identity that names a PID, but matches no process. */
export function formatUnknownIdentity(pid: number): string {
  return `${pid} 0 0\n`;
}

/**
 * Reports whether the process with this identity is still running. Rejects with `unavailable` if
 * its PID is in use and the process table cannot be read.
 */
export async function isProcessAlive(identity: string): Promise<boolean> {
  const pid = Number.parseInt(identity, 10);
  if (!Number.isSafeInteger(pid) || pid <= 0 || identity === formatUnknownIdentity(pid))
    return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (getSystemErrorCode(error) !== "EPERM") return false;
  }
  return (await readIdentity(pid)) === identity;
}

/** Returns `undefined` if the process has exited, even if it has not been reaped yet. */
async function readIdentity(pid: number): Promise<string | undefined> {
  if (!hasProcFileSystem()) {
    const line = await runPs(["-p", String(pid)], ["stat", "lstart"]);
    const [, started] = /^[^ZX]\S*\s+(.+)$/.exec(line.trim()) ?? [];
    if (started === undefined) return undefined;
    const startedMs = Date.parse(`${started} UTC`);
    if (Number.isNaN(startedMs))
      throw new KvorumError("unavailable", `/bin/ps printed an invalid start time: ${started}`);
    return `${pid} ${startedMs / 1000} 0\n`;
  }
  const status = await readTextOrEmpty(`/proc/${pid}/stat`);
  // The second field is the command name in parentheses and can contain any character. The state
  // follows it, and the start time is the 20th field after it.
  const { 0: state, 19: start } = status.slice(status.lastIndexOf(")") + 2).split(" ");
  if (start === undefined || state === "Z" || state === "X") return undefined;
  return `${pid} ${start} ${(await readTextOrEmpty(BOOT_ID_PATH)).trim() || 0}\n`;
}
