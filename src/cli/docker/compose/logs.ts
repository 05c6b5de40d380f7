import { DockerFrameReader } from "../../../lib/docker-client/index.ts";
import { realClock } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { isOneOff, type ServiceRow } from "../../../model/workload/index.ts";
import type { DockerCommand, DockerCommandContext } from "../command.ts";
import { readErrorResponse } from "../engine-api.ts";
import type { DockerFlag } from "../flags.ts";
import { parseLogTime } from "../log-time.ts";
import { SERVICE_LOG_PREFIX_PATTERN, SYSTEM_ERROR_STREAM_ID } from "../service-logs.ts";
import { getComposeServiceName, listProjectFlagsWithout, readDeployedProject } from "./project.ts";
import { readNamespace } from "./workload-api.ts";

/** How long to keep following after `--until`, for lines that are still in transit. */
const LATE_LINES_MS = 1000;

export const LOG_FORMAT_FLAGS: readonly DockerFlag[] = [
  { name: "no-log-prefix", kind: "bool", help: "Do not prefix lines with the replica's name" },
  { name: "no-color", kind: "bool", help: "Accepted for compatibility; the output has no color" },
];

export const composeLogsCommand: DockerCommand = {
  usage: "compose logs [OPTIONS] [SERVICE...]",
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
  minArgs: 0,
  async run(call) {
    const { flags } = call;
    const since = parseLogTime("since", flags.string("since"));
    const until = parseLogTime("until", flags.string("until"));
    const remainingMs = until === "" ? undefined : Number(until) * 1000 - realClock.wall();
    const follow = flags.bool("follow") && (remainingMs === undefined || remainingMs > 0);
    const { name, services } = await readDeployedProject(call);
    // The server follows a service's future tasks indefinitely, so the client ends the stream.
    const stop = new AbortController();
    using _timer =
      follow && remainingMs !== undefined
        ? realClock.after(remainingMs + LATE_LINES_MS, () => stop.abort())
        : undefined;
    const options = { follow, since, until, signal: stop.signal };
    const regular = services.filter(({ spec }) => !isOneOff(spec));
    return (await printProjectLogs(call, name, regular, options)) ? 0 : 1;
  },
};

interface LogOptions {
  readonly follow: boolean;
  /** The time range in Unix seconds. An empty string sets no limit. */
  readonly since?: string;
  readonly until?: string;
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
  const slots = new Map<string, number>();
  const findSlot = async (taskId: string): Promise<number> => {
    if (!slots.has(taskId)) {
      slots.set(taskId, 0);
      for (const { id, slot } of (await readNamespace(api, project)).tasks) slots.set(id, slot);
    }
    return slots.get(taskId) ?? 0;
  };
  const printService = async (row: ServiceRow): Promise<boolean> => {
    const key = getComposeServiceName(row);
    try {
      for await (const line of readLogLines(call, row, options)) {
        const [prefix = "", time = "", taskId = ""] = SERVICE_LOG_PREFIX_PATTERN.exec(line) ?? [];
        const slot = await findSlot(taskId);
        if (flags.has("index") && flags.int("index", 0) !== slot) continue;
        const name = `${key}-${slot || taskId.slice(0, 6)}`.padEnd(width);
        terminal.write(
          `${flags.bool("no-log-prefix") ? "" : `${name}  | `}${time}${line.slice(prefix.length)}`,
        );
      }
      return true;
    } catch (error) {
      if (options.signal?.aborted === true) return true;
      terminal.error(`Failed to read the logs of ${key}: ${getErrorMessage(error)}`);
      return false;
    }
  };
  return (await Promise.all(services.map(printService))).every(Boolean);
}

async function* readLogLines(
  { api, flags }: DockerCommandContext,
  { id }: ServiceRow,
  { follow, since = "", until = "", signal }: LogOptions,
): AsyncGenerator<string> {
  const query = {
    stdout: 1,
    stderr: 1,
    details: 1,
    follow: Number(follow),
    timestamps: Number(flags.bool("timestamps")),
    since,
    ...(until !== "" && { until }),
    tail: flags.string("tail", "all"),
  };
  const message = await api.open(`/services/${id}/logs`, query, signal);
  if (message.statusCode !== 200) throw await readErrorResponse(message);
  const frames = new DockerFrameReader();
  for await (const chunk of message)
    for (const { stream, payload } of frames.take(chunk as Buffer)) {
      if (stream === SYSTEM_ERROR_STREAM_ID) throw new Error(payload.toString("utf8").trimEnd());
      yield payload.toString("utf8");
    }
}
