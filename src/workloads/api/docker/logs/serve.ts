import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { encodeDockerFrame } from "../../../../lib/docker-client/index.ts";
import { type Clock, formatFixedWidthNanoTime } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../../lib/util/json.ts";
import type {
  EngineRequest,
  EngineResponse,
  LogLine,
  LogSource,
  TaskLogEvent,
  TaskLogOptions,
} from "../../../../model/workload/index.ts";
import { getNotManagerReason } from "../cluster.ts";
import { parseEngineTimestamp } from "../events/time.ts";
import type { EngineApiContext } from "../info.ts";
import type { SwarmNodeApi } from "../interfaces.ts";
import type { ApiServerInfo } from "../node-engine.ts";
import { buildEngineApiHeaders, createEngineApiError } from "../response.ts";
import { LOGS_PATH } from "./path.ts";

/**
 * Maximum number of per-task line prefixes that one log stream caches. A limit is needed because a
 * service can keep creating tasks while a client follows its logs.
 */
const MAX_CACHED_LOG_PREFIXES = 16_384;

const STREAMS = { stdout: 1, stderr: 2 } as const;
/**
 * ID of Docker's system error stream. A frame on this stream makes the client stop with an error.
 */
const ERROR_STREAM = 3;

/** Selects the log lines to return and their format. */
interface LogOptions {
  readonly logOptions: TaskLogOptions;
  readonly timestamps: boolean;
  /** Prefix each line with its node, service and task IDs. */
  readonly details: boolean;
}

/**
 * The length of a container name is limited, because a log request must fit into a gossip event.
 */
const MAX_CONTAINER_NAME_LENGTH = 128;
const FALSE_VALUES = ["", "0", "no", "false", "none"];

export type DockerLogsRequest = Pick<EngineRequest, "path" | "query" | "version">;

/**
 * Streams `GET /services/{id}/logs` or `GET /tasks/{id}/logs` with backpressure. Returns an error
 * response, or `undefined` once the logs have been sent.
 */
export async function serveLogs(
  { port, platform }: EngineApiContext,
  response: ServerResponse,
  { serverInfo, ...call }: DockerLogsRequest & { readonly serverInfo: ApiServerInfo },
): Promise<EngineResponse | undefined> {
  const why = getNotManagerReason(port.state());
  if (why !== undefined) return createEngineApiError(503, why);
  const disconnect = new AbortController();
  response.once("close", () => disconnect.abort());
  const logs = await readLogs(port, call, { signal: disconnect.signal, clock: platform.clock });
  if (!("chunks" in logs)) return logs;
  response.writeHead(200, buildEngineApiHeaders(serverInfo));
  response.flushHeaders();
  for await (const chunk of logs.chunks) {
    // If the client disconnects, the abort signal also ends the log stream.
    if (!response.write(chunk))
      await once(response, "drain", { signal: disconnect.signal }).catch(() => undefined);
  }
  response.end();
  return undefined;
}

/**
 * Returns the logs of a service or task from all nodes, or an error response. If the task has a
 * TTY, lines are sent as they are. Otherwise they use Docker's multiplexed stream format.
 * Unlike `serveLogs`, which follows Docker, it also works on a worker if the servers allow the call.
 */
export async function readLogs(
  port: SwarmNodeApi,
  call: DockerLogsRequest,
  { signal, clock }: { readonly signal: AbortSignal; readonly clock: Clock },
): Promise<EngineResponse | { readonly chunks: AsyncIterable<Buffer> }> {
  const why = getNotManagerReason({ ...port.state(), manager: true });
  if (why !== undefined) return createEngineApiError(503, why);
  const options = parseLogOptions(new URLSearchParams(call.query));
  const [, table = "", id = ""] = LOGS_PATH.exec(call.path) ?? [];
  const get = (path: string, query = ""): Promise<EngineResponse> =>
    port.request({
      method: "GET",
      path,
      query,
      version: call.version,
      body: undefined,
      node: port.state().nodeId,
      registryAuth: "",
    });
  const found = await get(`/${table}/${id}`);
  if (found.status !== 200) return found;
  const source = found.body as JsonObject;
  const of: LogSource =
    table === "tasks" ? { taskId: String(source["ID"]) } : { serviceId: String(source["ID"]) };

  const hasTerminal = hasTty(source);
  const writers = new LogPrefixCache(
    async (taskId) => (await get(`/tasks/${taskId}`)).body as JsonValue,
  );
  return {
    chunks: formatLogs(port.logs(of, { logOptions: options.logOptions, signal }), {
      options,
      hasTerminal,
      writers,
      clock,
    }),
  };
}

interface LogFormat {
  readonly options: LogOptions;
  readonly hasTerminal: boolean;
  readonly writers: LogPrefixCache;
  readonly clock: Clock;
}

async function* formatLogs(
  batches: AsyncIterable<TaskLogEvent>,
  { options, hasTerminal, writers, clock }: LogFormat,
): AsyncGenerator<Buffer> {
  const missing: string[] = [];
  for await (const batch of batches) {
    if (batch.kind === "missing")
      missing.push(
        ...batch.nodes.map(({ id: node, name }) => `node ${name || node} is not available`),
      );
    else {
      const prefix = options.details ? await writers.describe(batch.taskId) : "";
      const lines = batch.kind === "lines" ? batch.lines : [errorLine(batch.fault, clock)];
      const all = lines.map((line) => {
        const bytes = lineBytes(line, prefix, options);
        return hasTerminal ? bytes : encodeDockerFrame(STREAMS[line.stream], bytes);
      });
      yield Buffer.concat(all);
    }
  }
  if (missing.length === 0) return;
  const warning = Buffer.from(formatIncompleteWarning(missing));
  yield hasTerminal ? warning : encodeDockerFrame(ERROR_STREAM, warning);
}

/**
 * Builds a stderr line that reports a gap in one task's logs. The line is not sent on Docker's
 * system error stream, because the client would then stop reading the logs of all tasks.
 */
function errorLine(reason: string, clock: Clock): LogLine {
  return {
    stream: "stderr",
    at: clock.wall(),
    text: Buffer.from(
      `kvorum: the logs of this task are incomplete: ${reason.replaceAll("\n", " ")}`,
    ),
  };
}

function lineBytes({ at, text }: LogLine, prefix: string, { timestamps }: LogOptions): Buffer {
  return Buffer.concat([
    Buffer.from(`${timestamps ? `${formatFixedWidthNanoTime(at)} ` : ""}${prefix}`),
    text,
    Buffer.from("\n"),
  ]);
}

/**
 * Builds and caches the log line prefix that identifies a task's node, service and task ID. The
 * Docker CLI displays this prefix as `web.1.ID@node`.
 */
class LogPrefixCache {
  readonly #task: (id: string) => Promise<JsonValue>;
  readonly #known = new Map<string, string>();

  constructor(task: (id: string) => Promise<JsonValue>) {
    this.#task = task;
  }

  async describe(taskId: string): Promise<string> {
    const known = this.#known.get(taskId);
    if (known !== undefined) return known;
    const task = await this.#task(taskId);
    const { NodeID = "", ServiceID = "" } = asJsonObject(task);
    const text = `com.docker.swarm.node.id=${NodeID},com.docker.swarm.service.id=${ServiceID},com.docker.swarm.task.id=${taskId} `;
    if (this.#known.size >= MAX_CACHED_LOG_PREFIXES) this.#known.clear();
    this.#known.set(taskId, text);
    return text;
  }
}

/** Returns whether a service or task has a TTY. */
function hasTty({ Spec }: JsonObject): boolean {
  const spec = asJsonObject(Spec);
  const task = isJsonObject(spec["TaskTemplate"]) ? spec["TaskTemplate"] : spec;
  const container = task["ContainerSpec"];
  return isJsonObject(container) && container["TTY"] === true;
}

function formatIncompleteWarning(why: readonly string[]): string {
  return `Error grabbing logs: rpc error: code = Unknown desc = warning: incomplete log stream. some logs could not be retrieved for the following reasons: ${why.join(", ")}\n`;
}

/** Parses the query of `GET /services/{id}/logs`. Error messages match Docker's. */
function parseLogOptions(query: URLSearchParams): LogOptions {
  const flag = (name: string): boolean =>
    !FALSE_VALUES.includes((query.get(name) ?? "").trim().toLowerCase());
  const [stdout, stderr] = [flag("stdout"), flag("stderr")];
  if (!stdout && !stderr)
    throw new KvorumError("internal", "Bad parameters: you must choose at least one stream");
  // The `container` and `previous` parameters are Kvorum extensions.
  const container = query.get("container") ?? "";
  if (container.length > MAX_CONTAINER_NAME_LENGTH)
    throw new KvorumError(
      "bad-request",
      `A container name has at most ${MAX_CONTAINER_NAME_LENGTH} characters`,
    );
  const request = {
    stdout,
    stderr,
    tail: parseTail(query.get("tail") ?? ""),
    sinceMs: parseTimeMs(query.get("since")),
    untilMs: parseTimeMs(query.get("until")),
    follow: flag("follow"),
    ...(container !== "" && { container }),
    ...(flag("previous") && { previous: true }),
  };
  return { logOptions: request, timestamps: flag("timestamps"), details: flag("details") };
}

function parseTail(text: string): number {
  if (text === "" || text === "all") return -1;
  if (!/^\d{1,15}$/.test(text))
    throw new KvorumError("internal", 'tail value must be a positive integer or "all"');
  return Number(text);
}

function parseTimeMs(text: string | null): number {
  return Number((parseEngineTimestamp(text) ?? 0n) / 1_000_000n);
}
