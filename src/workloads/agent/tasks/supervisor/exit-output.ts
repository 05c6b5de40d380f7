import { type Clock, Deadline } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { listContainers } from "../../../../model/workload/index.ts";
import type { ContainerAssignment, TaskDriver } from "../interfaces.ts";

// These limits are those of Kubernetes. The output is stored in the status of the task.
const MAX_FILE_BYTES = 4096;
const MAX_TASK_BYTES = 12 * 1024;
const MAX_LOG_BYTES = 2048;
const LOG_TAIL = { stdout: true, stderr: true, tail: 80, sinceMs: 0, untilMs: 0, follow: false };
/** The report of an exit waits for the output, but not for longer than this. */
const LOG_TIMEOUT_MS = 10_000;

interface ExitOutputSource {
  readonly driver: Pick<TaskDriver, "readExitOutput" | "logs">;
  readonly clock: Clock;
}

/** Returns a container's account of its exit, or an empty string if none can be read. */
export async function readExitOutput(
  work: ContainerAssignment,
  exitCode: number,
  source: ExitOutputSource,
): Promise<string> {
  const { Path, FallBackToLogs } = work.run.spec.ExitOutput ?? {};
  const share = Math.floor(MAX_TASK_BYTES / listContainers(work.task.spec).length);
  try {
    const file =
      Path && (await source.driver.readExitOutput?.(work, Math.min(share, MAX_FILE_BYTES)));
    if (file) return file.toString("utf8");
    if (FallBackToLogs !== true || exitCode === 0) return "";
    return await readLogTail(work, Math.min(share, MAX_LOG_BYTES), source);
  } catch (error) {
    crashOnBug(error);
    return "";
  }
}

async function readLogTail(
  { task, run }: ContainerAssignment,
  maxBytes: number,
  { driver, clock }: ExitOutputSource,
): Promise<string> {
  using deadline = new Deadline(clock, LOG_TIMEOUT_MS, undefined);
  let tail = Buffer.alloc(0);
  for await (const lines of driver.logs(task, { ...LOG_TAIL, run }, deadline.signal))
    for (const { text, isPartial } of lines)
      tail = Buffer.concat([tail, text, Buffer.from(isPartial ? "" : "\n")]).subarray(-maxBytes);
  return tail.toString("utf8");
}
