import { failCommand } from "../../../cli/command-helpers.ts";
import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { EngineResponseError, readErrorResponse } from "../../../cli/docker/engine-api.ts";
import { DockerFrameReader, type DockerStreamFrame } from "../../../lib/docker-client/index.ts";
import { parseLogTime } from "./log-time.ts";

/**
 * Matches the node, service and task IDs that prefix a log line. They are displayed as
 * `web.1.2ca6a8ee4a29@node-1`.
 */
const SERVICE_LOG_PREFIX_PATTERN =
  /^(\S+Z )?com\.docker\.swarm\.node\.id=[^,]*,com\.docker\.swarm\.service\.id=[^,]*,com\.docker\.swarm\.task\.id=(\S*) /;
const STDOUT_STREAM = 1;
const STDERR_STREAM = 2;
const SYSTEM_ERROR_STREAM_ID = 3;

export const serviceLogsCommand: DockerCommand = {
  usage: "service logs [OPTIONS] SERVICE|TASK",
  writes: false,
  help: "Fetch the logs of a service or task",
  flags: [
    { name: "container", kind: "string", help: "Container of the tasks (default: the main one)" },
    { name: "follow", short: "f", kind: "bool", help: "Follow log output" },
    { name: "no-task-ids", kind: "bool", help: "Do not include task IDs in output" },
    { name: "no-trunc", kind: "bool", help: "Do not truncate output" },
    { name: "raw", kind: "bool", help: "Do not neatly format logs" },
    {
      name: "since",
      kind: "string",
      help: 'Show logs since timestamp (e.g. "2013-01-02T13:23:37Z") or relative (e.g. "42m" for 42 minutes)',
    },
    {
      name: "tail",
      short: "n",
      kind: "string",
      help: "Number of lines to show from the end of the logs",
    },
    { name: "timestamps", short: "t", kind: "bool", help: "Show timestamps" },
  ],
  hasRawOutput: true,
  async execute(call) {
    const { args, api, flags, terminal } = call;
    const [name = ""] = args;
    const container = flags.string("container");
    const query = {
      stdout: 1,
      stderr: 1,
      details: 1,
      follow: Number(flags.bool("follow")),
      timestamps: Number(flags.bool("timestamps")),
      since: parseLogTime("since", flags.string("since")),
      tail: flags.string("tail", "all"),
      ...(container !== "" && { container }),
    };
    const formatter = new LogLineFormatter(call);
    let message = await api.open(`/services/${encodeURIComponent(name)}/logs`, query);
    if (message.statusCode === 404) {
      message.resume();
      message = await api.open(`/tasks/${encodeURIComponent(name)}/logs`, query);
    }
    if (message.statusCode === 404) {
      message.resume();
      throw new EngineResponseError(404, `no such task or service: ${name}`);
    }
    if (message.statusCode !== 200) throw await readErrorResponse(message);
    for await (const frames of readLogFrames(message)) {
      for (const { stream, payload } of frames) {
        const text = payload.toString("utf8");
        if (stream === SYSTEM_ERROR_STREAM_ID) return failCommand(terminal, text.trimEnd());
        const line = await formatter.format(text);
        if (stream === STDERR_STREAM) terminal.error(line.replace(/\n$/, ""));
        else terminal.write(line);
      }
    }
    return 0;
  },
};

/**
 * Splits a log response into one frame per line. The response for a service with a TTY is plain
 * text, so it does not begin with a stream ID.
 */
export async function* readLogFrames(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<readonly DockerStreamFrame[]> {
  const reader = new DockerFrameReader();
  let isFramed: boolean | undefined;
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    isFramed ??= chunk.readUInt8(0) <= SYSTEM_ERROR_STREAM_ID;
    if (isFramed) {
      yield reader.take(chunk);
      continue;
    }
    rest = Buffer.concat([rest, chunk]);
    const frames: DockerStreamFrame[] = [];
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      frames.push({ stream: STDOUT_STREAM, payload: rest.subarray(0, end + 1) });
      rest = rest.subarray(end + 1);
    }
    yield frames;
  }
}

/** Replaces the IDs that prefix each log line with names. */
class LogLineFormatter {
  readonly #call: DockerCommandContext;
  readonly #names = new Map<string, string>();

  constructor(call: DockerCommandContext) {
    this.#call = call;
  }

  async format(line: string): Promise<string> {
    const found = SERVICE_LOG_PREFIX_PATTERN.exec(line);
    if (found === null) return line;
    const [all, time = "", taskId = ""] = found;
    const text = line.slice(all.length);
    if (this.#call.flags.bool("raw")) return `${time}${text}`;
    const name = this.#names.get(taskId) ?? (await this.#resolveTaskName(taskId));
    this.#names.set(taskId, name);
    return `${time}${name}    | ${text}`;
  }

  async #resolveTaskName(taskId: string): Promise<string> {
    const { api, flags } = this.#call;
    const { ServiceID, NodeID = "", Slot } = await api.inspect("/tasks", taskId);
    const service = await api.inspect("/services", ServiceID);
    const node = await api.inspect("/nodes", NodeID);
    const id = flags.bool("no-task-ids")
      ? ""
      : `.${flags.bool("no-trunc") ? taskId : taskId.slice(0, 12)}`;
    return `${service.Spec.Name}.${Slot || NodeID}${id}@${node.Description?.Hostname ?? ""}`;
  }
}
