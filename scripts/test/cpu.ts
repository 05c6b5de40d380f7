// Measures the CPU use of the machine and of process trees.
import { readdirSync, readFileSync } from "node:fs";
import { cpus } from "node:os";

const SAMPLE_INTERVAL_MS = 1_000;
const TICKS_PER_SECOND = 100;

/** Returns a function that reports the average number of busy cores since this call. */
export function measureBusyCores(): () => number {
  const readBusyMs = (): number =>
    cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
  const [startedAt, busyMs] = [performance.now(), readBusyMs()];
  return () => (readBusyMs() - busyMs) / (performance.now() - startedAt);
}

/**
 * Samples the CPU time of a process and its descendants. The returned function stops sampling and
 * returns the seconds, or 0 outside Linux. The kernel's own total would omit the test hosts,
 * because no parent waits for the processes of a killed PID namespace.
 */
export function sampleCpuSeconds(pid: number): () => number {
  let [totalTicks, previousTicks] = [0, 0];
  const timer = setInterval(() => {
    const ticks = readTreeTicks(String(pid));
    totalTicks += Math.max(0, ticks - previousTicks);
    previousTicks = ticks;
  }, SAMPLE_INTERVAL_MS);
  return () => {
    clearInterval(timer);
    return totalTicks / TICKS_PER_SECOND;
  };
}

function readTreeTicks(pid: string): number {
  let ticks = 0;
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
    // User and system time of the process, and of the children that it has waited for.
    for (const field of fields.slice(11, 15)) ticks += Number(field);
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const children = readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8");
      for (const child of children.match(/\d+/g) ?? []) ticks += readTreeTicks(child);
    }
  } catch {
    // The process has just exited.
  }
  return ticks;
}
