import { readFile } from "node:fs/promises";

/**
 * Names a process so that a later one of the same number is not taken for it: `pid start boot`, the start in clock ticks since the boot. Both are 0 on a system
 * without /proc, where the pid alone must do.
 */
export async function describeProcess(pid: number): Promise<string> {
  const status = await readText(`/proc/${pid}/stat`);
  const boot = await readText("/proc/sys/kernel/random/boot_id");
  // the second field is the program's name in brackets, which may hold anything; the start time is the 20th after it
  const start = status?.slice(status.lastIndexOf(")") + 2).split(" ")[19];
  return `${pid} ${start ?? 0} ${boot?.trim() ?? 0}\n`;
}

/** Whether the process that was described lives. */
export async function isAlive(described: string): Promise<boolean> {
  const pid = Number.parseInt(described, 10);
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "EPERM")) return false;
  }
  return (await describeProcess(pid)) === described && !(await isZombie(pid));
}

/** A process that has ended and whose parent has not asked yet: it holds nothing any more. */
async function isZombie(pid: number): Promise<boolean> {
  const status = await readText(`/proc/${pid}/stat`);
  const state = status?.slice(status.lastIndexOf(")") + 2)[0];
  return state === "Z" || state === "X";
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch {
    return undefined; // gone, or not to be read: either way there is nothing to learn from it
  }
}
