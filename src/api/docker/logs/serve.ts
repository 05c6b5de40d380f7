import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { encodeDockerFrame } from "../../../lib/docker-client/index.ts";
import { type Clock, goJsonTime } from "../../../lib/platform/index.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { EngineResponse, LogLine, LogSource, TaskLogs } from "../../../model/index.ts";
import { apiHeaders, refusal } from "../answer.ts";
import { whyNotManager } from "../cluster.ts";
import { MAX_LOG_PREFIXES } from "../limits.ts";
import type { ApiFacts } from "../node-engine.ts";
import type { EngineApiContext } from "../own.ts";
import type { SwarmPort } from "../ports.ts";
import { type LogOptions, logOptionsOf } from "./options.ts";

const STREAMS = { stdout: 1, stderr: 2 } as const;
/** What comes on this stream ends the reading with an error at the client. */
const FAULT_STREAM = 3;

const LOGS = /^\/(services|tasks)\/([^/]+)\/logs$/;

export interface LogsCall {
  readonly path: string;
  readonly query: string;
  readonly version: string;
}

export function isOfLogs(method: string, path: string): boolean {
  return method === "GET" && LOGS.test(path);
}

/** `GET /services/{id}/logs` and `GET /tasks/{id}/logs`, no faster than the client reads. `undefined`: it has been sent. */
export async function serveLogs(
  { port, platform }: EngineApiContext,
  response: ServerResponse,
  { facts, ...call }: LogsCall & { readonly facts: ApiFacts },
): Promise<EngineResponse | undefined> {
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  const logs = await readLogs(port, call, { signal: gone.signal, clock: platform.clock });
  if (!("chunks" in logs)) return logs;
  response.writeHead(200, apiHeaders(facts));
  response.flushHeaders();
  for await (const chunk of logs.chunks) {
    if (!response.write(chunk)) await once(response, "drain", { signal: gone.signal }).catch(() => undefined); // gone: the source ends too
  }
  response.end();
  return undefined;
}

/**
 * What the tasks of a service, or one task, have written, from all nodes; or why it cannot be had. With a terminal the lines come as they are, otherwise framed
 * by the stream they belong to.
 */
export async function readLogs(
  port: SwarmPort,
  call: LogsCall,
  { signal, clock }: { readonly signal: AbortSignal; readonly clock: Clock },
): Promise<EngineResponse | { readonly chunks: AsyncIterable<Buffer> }> {
  const why = whyNotManager(port.state());
  if (why !== undefined) return refusal(503, why);
  const options = logOptionsOf(new URLSearchParams(call.query));
  const [, table = "", id = ""] = LOGS.exec(call.path) ?? [];
  const ask = (path: string, query = ""): Promise<EngineResponse> =>
    port.request({ method: "GET", path, query, version: call.version, body: undefined, node: port.state().nodeId, registryAuth: "" });
  const found = await ask(`/${table}/${id}`);
  if (found.status !== 200) return found;
  const source = found.body as JsonObject;
  const of: LogSource = table === "tasks" ? { taskId: String(source["ID"]) } : { serviceId: String(source["ID"]) };

  const hasTerminal = terminalOf(source);
  const writers = new Writers(async (taskId) => (await ask(`/tasks/${taskId}`)).body as JsonValue);
  return { chunks: shown(port.logs(of, { wish: options.wish, signal }), { options, hasTerminal, writers, clock }) };
}

interface Look {
  readonly options: LogOptions;
  readonly hasTerminal: boolean;
  readonly writers: Writers;
  readonly clock: Clock;
}

async function* shown(pieces: AsyncIterable<TaskLogs>, { options, hasTerminal, writers, clock }: Look): AsyncGenerator<Buffer> {
  const missing: string[] = [];
  for await (const piece of pieces) {
    if (piece.kind === "missing") missing.push(...piece.nodes.map(({ id: node, name }) => `node ${name || node} is not available`));
    else {
      const prefix = options.details ? await writers.describe(piece.taskId) : "";
      const lines = piece.kind === "lines" ? piece.lines : [errorLine(piece.fault, clock)];
      const all = lines.map((line) => {
        const bytes = lineBytes(line, prefix, options);
        return hasTerminal ? bytes : encodeDockerFrame(STREAMS[line.stream], bytes);
      });
      yield Buffer.concat(all);
    }
  }
  if (missing.length === 0) return;
  const warning = Buffer.from(incomplete(missing));
  yield hasTerminal ? warning : encodeDockerFrame(FAULT_STREAM, warning);
}

/** Reports a gap in one task's output on stderr. The error stream would end every task's logs. */
function errorLine(reason: string, clock: Clock): LogLine {
  return { stream: "stderr", at: clock.wall(), text: Buffer.from(`kvorum: the logs of this task are incomplete: ${reason.replaceAll("\n", " ")}`) };
}

function lineBytes({ at, text }: LogLine, prefix: string, { timestamps }: LogOptions): Buffer {
  return Buffer.concat([Buffer.from(`${timestamps ? `${fixedTime(at)} ` : ""}${prefix}`), text, Buffer.from("\n")]);
}

/** With nine digits after the point, so that lines stand below each other. */
function fixedTime(at: number): string {
  const [seconds = "", fraction = ""] = goJsonTime(at).replace(/Z$/, "").split(".");
  return `${seconds}.${fraction.padEnd(9, "0")}Z`;
}

/** Who wrote a line, as the command line reads it: it makes `web.1.ID@node` of it. */
class Writers {
  readonly #task: (id: string) => Promise<JsonValue>;
  readonly #known = new Map<string, string>();

  constructor(task: (id: string) => Promise<JsonValue>) {
    this.#task = task;
  }

  async describe(taskId: string): Promise<string> {
    const known = this.#known.get(taskId);
    if (known !== undefined) return known;
    const task = await this.#task(taskId);
    const { NodeID = "", ServiceID = "" } = isJsonObject(task) ? task : {};
    const text = `com.docker.swarm.node.id=${NodeID},com.docker.swarm.service.id=${ServiceID},com.docker.swarm.task.id=${taskId} `;
    if (this.#known.size >= MAX_LOG_PREFIXES) this.#known.clear();
    this.#known.set(taskId, text);
    return text;
  }
}

/** Of a service, or of a task. */
function terminalOf({ Spec }: JsonObject): boolean {
  const spec = isJsonObject(Spec) ? Spec : {};
  const task = isJsonObject(spec["TaskTemplate"]) ? spec["TaskTemplate"] : spec;
  const container = task["ContainerSpec"];
  return isJsonObject(container) && container["TTY"] === true;
}

function incomplete(why: readonly string[]): string {
  return `Error grabbing logs: rpc error: code = Unknown desc = warning: incomplete log stream. some logs could not be retrieved for the following reasons: ${why.join(", ")}\n`;
}
