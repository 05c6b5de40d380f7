import type { Platform } from "../../../lib/platform/index.ts";
import { type ClusterProblem, TASK_LOG_REQUEST_EVENT } from "../../../model/index.ts";
import { encodeLogRequest, generateSwarmId } from "../../../model/workload/index.ts";
import type { TaskLogBroker } from "../log-broker.ts";

/** The number of a failed task's log lines in a notification. */
const LOG_TAIL_LINES = 3;
/** How long a notification waits for those lines. */
const LOG_TAIL_TIMEOUT_MS = 3_000;

interface LogTailDeps {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logs: TaskLogBroker;
  readonly fireEvent: (name: string, payload: Uint8Array) => void;
}

const TAIL = { stdout: true, stderr: true, tail: LOG_TAIL_LINES, sinceMs: 0, untilMs: 0 };

/** Returns the last log lines of a problem's task, or as many as its node sends in time. */
export async function readLogTail(
  { TaskID: taskId = "", Container: container, PreviousRun: previous }: ClusterProblem,
  { platform: { clock, random }, logs, fireEvent }: LogTailDeps,
): Promise<readonly string[]> {
  const session = generateSwarmId(random);
  await logs.take({ session, begin: true, waitMs: 0 });
  const logOptions = { ...TAIL, follow: false, container, previous };
  fireEvent(TASK_LOG_REQUEST_EVENT, encodeLogRequest({ session, of: { taskId }, logOptions }));
  const deadline = clock.now() + LOG_TAIL_TIMEOUT_MS;
  let tail: readonly string[] = [];
  while (clock.now() < deadline) {
    const waitMs = Math.ceil(deadline - clock.now());
    const chunks = await logs.take({ session, begin: false, waitMs });
    const lines = chunks
      .flatMap((chunk) => chunk.lines)
      .map(({ text }) => Buffer.from(text).toString());
    tail = [...tail, ...lines].slice(-LOG_TAIL_LINES);
    if (chunks.some(({ isLast }) => isLast)) break;
  }
  return tail;
}
