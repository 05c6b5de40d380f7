import { type EngineAddress, parseDockerHost, stripFrameHeaders } from "../../../lib/docker-client/index.ts";
import type { KeptOutput, WebAnswer, WebClient, WebRequest } from "../../../lib/platform/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { parseJson } from "../../../lib/util/json-parse.ts";
import { DOCKER_STREAM_MAX_BYTES, PROGRAM_CHECK_TIMEOUT_MS } from "../limits.ts";
import { programOutput } from "./output.ts";
import { repeat } from "./schedule.ts";
import { statusOf } from "./script.ts";
import type { CheckDependencies, CheckJob, CheckRunner, Finding } from "./types.ts";

/** Runs a program within a container, by the Docker Engine API. Consul docs, checks: Docker. */
export function dockerCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const last: LastExec = { id: undefined };
  return repeat(job, dependencies, { slots: dependencies.programSlots, run: (signal) => run(job, dependencies, { last, signal }) });
}

/** The program of an earlier run whose end nobody has seen: hanging up does not end a program in a container, and the Engine has no call that does. */
interface LastExec {
  id: string | undefined;
}

async function run(
  { definition, outputMaxBytes }: CheckJob,
  { web, dockerHost }: CheckDependencies,
  { last, signal }: { readonly last: LastExec; readonly signal: AbortSignal },
): Promise<Finding> {
  if (web === undefined) throw new KvorumError("unavailable", "This agent cannot ask the Docker Engine");
  const container = definition.dockerContainerId;
  const shell = definition.shell === "" ? [] : [definition.shell, "-c"];
  const timeoutMs = definition.timeoutMs > 0 ? definition.timeoutMs : PROGRAM_CHECK_TIMEOUT_MS;
  const engine = new ExecClient(web, parseDockerHost(dockerHost), { timeoutMs, signal });
  if (last.id !== undefined && (await engine.runs(last.id))) {
    return { status: "critical", output: `Timed out (${formatDurationMs(timeoutMs)}) running check: its program still runs in container ${container}` };
  }
  last.id = undefined;
  const command = shell.length === 0 ? definition.args : [...shell, definition.args.join(" ")];
  const create = { AttachStdin: false, AttachStdout: true, AttachStderr: true, Cmd: command, Tty: false };
  const made = await engine.json(`create exec failed for container ${container}`, "POST", `/containers/${encodeURIComponent(container)}/exec`, create);
  const id = made["Id"];
  if (typeof id !== "string") throw new KvorumError("unavailable", `create exec failed for container ${container}: no id came back`);
  last.id = id;
  const what = `exec failed for container ${container}`;
  const stream = await engine.ask(`start ${what}`, "POST", `/exec/${id}/start`, { Detach: false, Tty: false });
  const { ExitCode: exitCode, Running: running } = await engine.json(`inspect ${what}`, "GET", `/exec/${id}/json`);
  if (running !== true) last.id = undefined;
  const output = programOutput(tail(stripFrameHeaders(stream.kept), outputMaxBytes));
  return { status: statusOf(typeof exitCode === "number" ? exitCode : undefined), output };
}

/**
 * Calls the Engine API's exec endpoints. It uses the checks' web client instead of `docker/engine.ts`
 * so that errors match Consul's, and long or unfinished output is truncated instead of rejected.
 */
class ExecClient {
  readonly #web: WebClient;
  readonly #at: EngineAddress;
  readonly #limits: Pick<WebRequest, "timeoutMs"> & { readonly signal: AbortSignal };

  constructor(web: WebClient, at: EngineAddress, limits: Pick<WebRequest, "timeoutMs"> & { readonly signal: AbortSignal }) {
    this.#web = web;
    this.#at = at;
    this.#limits = limits;
  }

  async ask(what: string, method: string, path: string, body?: JsonObject): Promise<KeptOutput> {
    try {
      const answer = await this.#send(method, path, body);
      if (answer.status >= 200 && answer.status < 300) return answer.body;
      throw new KvorumError("unavailable", `status code ${answer.status} ${answer.body.kept.toString("utf8").trim()}`);
    } catch (error) {
      throw new KvorumError("unavailable", `${what}: ${messageOf(error)}`, { cause: error });
    }
  }

  #send(method: string, path: string, body?: JsonObject): Promise<WebAnswer> {
    const sent = body === undefined ? undefined : Buffer.from(writeJson(body));
    return this.#web.ask({
      method,
      url: `${this.#at.url}${path}`,
      headers:
        sent === undefined
          ? []
          : [
              ["Content-Type", "application/json"],
              ["Content-Length", String(sent.length)],
            ],
      ...(sent === undefined ? {} : { body: sent }),
      ...(this.#at.socketPath === undefined ? {} : { socketPath: this.#at.socketPath }),
      ...this.#limits,
      keepBytes: DOCKER_STREAM_MAX_BYTES,
    });
  }

  /** Whether a program runs still. One that the Engine does not know any more has gone with its container. */
  async runs(id: string): Promise<boolean> {
    const { status, body } = await this.#send("GET", `/exec/${id}/json`);
    if (status === 404) return false;
    const state = status === 200 ? parseJson(body.kept.toString("utf8")) : undefined;
    if (!isJsonObject(state)) throw new KvorumError("unavailable", `inspect exec ${id}: status code ${status}`);
    return state["Running"] === true;
  }

  async json(what: string, method: string, path: string, body?: JsonObject): Promise<JsonObject> {
    const { kept } = await this.ask(what, method, path, body);
    const value = parseJson(kept.toString("utf8"));
    return isJsonObject(value) ? value : {};
  }
}

function tail(bytes: Buffer, limit: number): KeptOutput {
  return { kept: bytes.subarray(Math.max(0, bytes.length - limit)), totalBytes: bytes.length };
}
