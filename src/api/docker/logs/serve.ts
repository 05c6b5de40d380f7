import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { encodeDockerFrame } from "../../../lib/docker-client/index.ts";
import { type Clock, formatFixedWidthNanoTime } from "../../../lib/platform/index.ts";
import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import type {
  EngineRequest,
  EngineResponse,
  LogLine,
  LogSource,
  TaskLogEvent,
} from "../../../model/workload/index.ts";
import { getNotManagerReason } from "../cluster.ts";
import type { SwarmNodeApi } from "../interfaces.ts";
import { MAX_CACHED_LOG_PREFIXES } from "../limits.ts";
import type { ApiServerInfo } from "../node-engine.ts";
import { buildEngineApiHeaders, createEngineApiError } from "../response.ts";
import type { EngineApiContext } from "../system-routes.ts";
import { type LogOptions, parseLogOptions } from "./options.ts";
import { LOGS_PATH } from "./path.ts";

const STREAMS = { stdout: 1, stderr: 2 } as const;
/**
 * ID of Docker's system error stream. A frame on this stream makes the client stop with an error.
 */
const ERROR_STREAM = 3;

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
