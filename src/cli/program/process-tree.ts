import { readdirSync } from "node:fs";
import {
  hasProcFileSystem,
  listProcesses,
  readKernelFile,
  realClock,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";

/** Grace period between SIGTERM and SIGKILL. Matches Consul. */
export const STOP_GRACE_MS = 5_000;
const POLL_INTERVAL_MS = 100;

interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
}

/**
 * Stops a process, its descendants and the members of their sessions, and waits until all have
 * exited. Sends `signal`, and SIGKILL after `graceMs`.
 */
export async function stopProcessTree(
  root: number,
  graceMs: number,
  signal: NodeJS.Signals = "SIGTERM",
): Promise<void> {
  const killAt = realClock.now() + graceMs;
  let members = await findMembers(root, []);
  for (const pid of members) sendSignal(pid, signal);
  while (members.length > 0) {
    if (realClock.now() >= killAt) for (const pid of members) sendSignal(pid, "SIGKILL");
    await sleepUnlessAborted(realClock, POLL_INTERVAL_MS);
    members = await findMembers(root, members);
  }
}

/** Lists the processes whose environment has a variable, given as `NAME=VALUE`. Needs /proc. */
export function findProcessesWithVariable(variable: string): readonly number[] {
  if (variable === "" || !hasProcFileSystem()) return [];
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  return pids.filter((pid) =>
    readKernelFile(`/proc/${pid}/environ`).split("\0").includes(variable),
  );
}

/** Lists the tree's running processes. Those in `known` still belong to it as orphans. */
async function findMembers(root: number, known: readonly number[]): Promise<readonly number[]> {
  const running = hasProcFileSystem()
    ? readdirSync("/proc").flatMap((name) => readRunningProcess(name) ?? [])
    : await listProcesses().catch(() => undefined);
  // Without a process table, only the process group or the process itself can be found.
  if (running === undefined) return [-root, root].filter((pid) => sendSignal(pid, 0)).slice(0, 1);
  const members = new Set([root, ...known]);
  for (const member of members)
    for (const { pid, parent, session } of running)
      if (parent === member || session === member) members.add(pid);
  return running.map(({ pid }) => pid).filter((pid) => members.has(pid));
}

function readRunningProcess(name: string): ProcessEntry | undefined {
  if (!/^\d+$/.test(name)) return undefined;
  const text = readKernelFile(`/proc/${name}/stat`);
  // The command name, in parentheses, can contain any character.
  const [state, parent, , session] = text.slice(text.lastIndexOf(")") + 2).split(" ", 4);
  if (text === "" || state === "Z") return undefined;
  return { pid: Number(name), parent: Number(parent), session: Number(session) };
}

/** Returns false if the process has exited or belongs to another user. */
function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
