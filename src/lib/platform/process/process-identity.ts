import { tryReadText } from "../fs/read-text.ts";

export const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";

/**
 * Returns an identity that survives PID reuse: `pid start boot`, where `start` is the start time in
 * clock ticks since boot and `boot` is the boot ID. Both are 0 on systems without /proc.
 */
export async function getProcessIdentity(pid: number): Promise<string> {
  const status = await tryReadText(`/proc/${pid}/stat`);
  const boot = await readBootId();
  // The second field is the command name in parentheses and can contain any character. The start
  // time is the 20th field after it.
  const start = status?.slice(status.lastIndexOf(")") + 2).split(" ")[19];
  return `${pid} ${start ?? 0} ${boot || 0}\n`;
}

/** Returns the ID of the current boot, or an empty string on systems without /proc. */
async function readBootId(): Promise<string> {
  return (await tryReadText(BOOT_ID_PATH))?.trim() ?? "";
}

/** Reports whether the process with this identity is still running. */
export async function isProcessAlive(identity: string): Promise<boolean> {
  const pid = Number.parseInt(identity, 10);
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "EPERM")) return false;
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
