import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { formatFixedWidthNanoTime, realClock } from "../../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { isOneOff, type ServiceRow, type TaskRow } from "../../../../model/workload/index.ts";
import { isTaskLive } from "../../../api/compose/index.ts";
import { parseLogTime } from "../log-time.ts";
import { getComposeServiceName, listProjectFlagsWithout, readDeployedProject } from "./project.ts";
import { readNamespace, readServiceLogs } from "./workload-api.ts";

/** How long to wait for lines that are still in transit, when following begins and ends. */
const LATE_LINES_MS = 1000;

export const LOG_FORMAT_FLAGS: readonly DockerFlag[] = [
  { name: "no-log-prefix", kind: "bool", help: "Do not prefix lines with the replica's name" },
  { name: "no-color", kind: "bool", help: "Accepted for compatibility; the output has no color" },
];

/** The number of buffered characters above which lines are printed without waiting for others. */
const MAX_BUFFERED_LENGTH = 16 * 1024 * 1024;

export const composeLogsCommand: DockerCommand = {
  usage: "compose logs [OPTIONS] [SERVICE...]",
  writes: false,
  help: "Print the logs of a project's tasks on all nodes",
  flags: [
    ...listProjectFlagsWithout("f"),
    { name: "follow", short: "f", kind: "bool", help: "Follow log output" },
    { name: "index", kind: "int", help: "Show only the replica with this number" },
    {
      name: "since",
      kind: "string",
      help: "Show logs since a timestamp, or a duration such as 42m",
    },
    {
      name: "tail",
      short: "n",
      kind: "string",
      help: "Number of lines to show from the end of each log",
    },
    { name: "timestamps", short: "t", kind: "bool", help: "Show timestamps" },
    {
      name: "until",
      kind: "string",
      help: "Show logs before a timestamp, or a duration such as 42m",
    },
    ...LOG_FORMAT_FLAGS,
  ],
  hasRawOutput: true,
  async execute(call) {
    const { flags } = call;
    const since = parseLogTime("since", flags.string("since"));
    const until = parseLogTime("until", flags.string("until"));
    const remainingMs = until === "" ? undefined : Number(until) * 1000 - realClock.wall();
    const follow = flags.bool("follow") && (remainingMs === undefined || remainingMs > 0);
    const { name, contents, services } = await readDeployedProject(call);
    // The server follows a service's future tasks indefinitely, so the client ends the stream.
    const stop = new AbortController();
    using _timer =
      follow && remainingMs !== undefined
        ? realClock.after(remainingMs + LATE_LINES_MS, () => stop.abort())
        : undefined;
    const endedTasks = contents.tasks.filter((task) => !isTaskLive(task));
    const options = { follow, since, until, endedTasks, signal: stop.signal };
    const regular = services.filter(({ spec }) => !isOneOff(spec));
    return (await printProjectLogs(call, name, regular, options)) ? 0 : 1;
  },
};

interface LogOptions {
  readonly follow: boolean;
  /** The time range in Unix seconds. An empty string sets no limit. */
  readonly since?: string;
  readonly until?: string;
  /** The tasks that had ended when the command began. */
  readonly endedTasks?: readonly TaskRow[];
  readonly signal?: AbortSignal;
}

/** Prints the logs of services and any errors that occur. Returns true if there were no errors. */
export async function printProjectLogs(
  call: DockerCommandContext,
  project: string,
  services: readonly ServiceRow[],
  options: LogOptions,
): Promise<boolean> {
  const { api, flags, terminal } = call;
  const width = Math.max(
    0,
    ...services.map((row) => getComposeServiceName(row).length + "-1".length),
  );
  const tasks = new Map<string, TaskRow | undefined>();
  const findTask = async (taskId: string): Promise<TaskRow | undefined> => {
    if (!tasks.has(taskId)) {
      const current = (await readNamespace(api, project)).tasks;
      tasks.set(taskId, undefined);
      for (const task of current) tasks.set(task.id, task);
    }
    return tasks.get(taskId);
  };
  // The cluster validates `--tail` and applies it to each task, so 0 needs no further limit.
  const tail = Number(flags.string("tail")) || Number.POSITIVE_INFINITY;
  const printService = async (row: ServiceRow): Promise<boolean> => {
    const key = getComposeServiceName(row);
    const buffer = new LogOrderBuffer(tail, (text) => terminal.write(text));
    const { follow, endedTasks = [] } = options;
    const ended = new Set(
      endedTasks.filter(({ serviceId }) => serviceId === row.id).map(({ id }) => id),
    );
    // A followed stream does not mark the end of the existing lines. They need ordering only if
    // a replica has had several tasks.
    if (follow && ended.size === 0) buffer.release();
    let timer: Disposable | undefined;
    try {
      for await (const { taskId, at, text } of readLogLines(call, row, options)) {
        const time = `${formatFixedWidthNanoTime(at)} `;
        const { slot = 0, nodeId = taskId } = (await findTask(taskId)) ?? {};
        if (flags.has("index") && flags.int("index", 0) !== slot) continue;
        const name = `${key}-${slot || taskId.slice(0, 6)}`.padEnd(width);
        const label = flags.bool("no-log-prefix") ? "" : `${name}  | `;
        if (follow) timer ??= realClock.after(LATE_LINES_MS, () => buffer.release());
        buffer.add({
          replica: String(slot || nodeId),
          time,
          output: `${label}${flags.bool("timestamps") ? time : ""}${text}\n`,
          mayBeNew: follow && !ended.has(taskId),
        });
      }
      return true;
    } catch (error) {
      buffer.release();
      if (options.signal?.aborted === true) return true;
      terminal.error(`Failed to read the logs of ${key}: ${getErrorMessage(error)}`);
      return false;
    } finally {
      timer?.[Symbol.dispose]();
      buffer.release();
    }
  };
  return (await Promise.all(services.map(printService))).every(Boolean);
}

/**
 * Yields the lines of a service, and a line for each gap in a task's log. Throws at the end if
 * nodes did not respond.
 */
async function* readLogLines(
  { api, flags }: DockerCommandContext,
  { id }: ServiceRow,
  { follow, since = "", until = "", signal }: LogOptions,
): AsyncGenerator<{ readonly taskId: string; readonly at: number; readonly text: string }> {
  const toMs = (seconds: string): string => String(Math.trunc(Number(seconds) * 1000));
  const tail = flags.string("tail", "all");
  const query = {
    ...(follow && { follow: "" }),
    ...(since !== "" && { since: toMs(since) }),
    ...(until !== "" && { until: toMs(until) }),
    ...(tail !== "all" && { tail }),
  };
  const missingNodes: string[] = [];
  for await (const record of readServiceLogs(api, id, { query, ...(signal && { signal }) })) {
    if (record.kind === "line") yield record;
    else if (record.kind === "missing")
      missingNodes.push(...record.nodes.map((node) => node.name || node.id));
    else if (record.kind === "fault") {
      const text = `kvorum: the logs of this task are incomplete: ${record.fault}`;
      yield { taskId: record.taskId, at: realClock.wall(), text: text.replaceAll("\n", " ") };
    }
  }
  if (missingNodes.length > 0)
    throw new Error(missingNodes.map((name) => `node ${name} is not available`).join(", "));
}

// Orders the log lines of a service. Each restart of a replica is a new task, and the cluster
// sends the logs of all tasks at once.

interface ReplicaLogLine {
  readonly replica: string;
  /** A timestamp of fixed width, which sorts as text. */
  readonly time: string;
  readonly output: string;
  /** Set if the line may have been written after the command began, so `--tail` must keep it. */
  readonly mayBeNew: boolean;
}

/** Buffers lines until it is released, and then prints them in time order. */
class LogOrderBuffer {
  readonly #tail: number;
  readonly #write: (text: string) => void;
  #lines: ReplicaLogLine[] = [];
  #length = 0;
  #isReleased = false;

  /** `tail` is the number of existing lines to print for each replica. */
  constructor(tail: number, write: (text: string) => void) {
    this.#tail = tail;
    this.#write = write;
  }

  add(line: ReplicaLogLine): void {
    this.#lines.push(line);
    this.#length += line.time.length + line.output.length;
    if (this.#isReleased || this.#length > MAX_BUFFERED_LENGTH) this.#flush();
  }

  /** Prints the buffered lines. Later lines are printed as they arrive. */
  release(): void {
    this.#flush();
    this.#isReleased = true;
  }

  #flush(): void {
    const lines = this.#lines.sort((a, b) => Number(a.time > b.time) - Number(a.time < b.time));
    this.#lines = [];
    this.#length = 0;
    const remaining = new Map<string, number>();
    for (const { replica } of lines) remaining.set(replica, (remaining.get(replica) ?? 0) + 1);
    for (const { replica, output, mayBeNew } of lines) {
      const count = remaining.get(replica) ?? 0;
      remaining.set(replica, count - 1);
      if (count <= this.#tail || mayBeNew) this.#write(output);
    }
  }
}
