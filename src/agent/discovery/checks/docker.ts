import {
  type EngineAddress,
  parseDockerHost,
  stripFrameHeaders,
} from "../../../lib/docker-client/index.ts";
import {
  formatCommandOutput,
  type HttpClientRequest,
  type HttpClientResponse,
  type OutboundHttpClient,
  type OutputTail,
} from "../../../lib/platform/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import { asJsonObject, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { DOCKER_STREAM_MAX_BYTES, SCRIPT_CHECK_TIMEOUT_MS } from "../limits.ts";
import { schedulePeriodicCheck } from "./schedule.ts";
import { exitCodeToStatus } from "./script.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/** Starts a Docker check, which runs a command in a container through the Docker Engine API. */
export function startDockerCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const last: LastExec = { id: undefined };
  return schedulePeriodicCheck(job, dependencies, {
    slots: dependencies.programSlots,
    run: (signal) => run(job, dependencies, { last, signal }),
  });
}

/**
 * Tracks the most recent Docker exec of a check. The exec may still be running, because
 * disconnecting does not stop it and the Docker API cannot kill it.
 */
interface LastExec {
  id: string | undefined;
}

async function run(
  { definition, outputMaxBytes }: CheckJob,
  { web, dockerHost }: CheckDependencies,
  { last, signal }: { readonly last: LastExec; readonly signal: AbortSignal },
): Promise<CheckResult> {
  if (web === undefined)
    throw new KvorumError("unavailable", "Docker checks are not supported on this agent");
  const container = definition.dockerContainerId;
  const shell = definition.shell === "" ? [] : [definition.shell, "-c"];
  const timeoutMs = definition.timeoutMs > 0 ? definition.timeoutMs : SCRIPT_CHECK_TIMEOUT_MS;
  const engine = new ExecClient(web, parseDockerHost(dockerHost), { timeoutMs, signal });
  if (last.id !== undefined && (await engine.isRunning(last.id))) {
    return {
      status: "critical",
      output: `Timed out (${formatDurationMs(timeoutMs)}) running check: the previous command is still running in container ${container}`,
    };
  }
  last.id = undefined;
  const command = shell.length === 0 ? definition.args : [...shell, definition.args.join(" ")];
  const create = {
    AttachStdin: false,
    AttachStdout: true,
    AttachStderr: true,
    Cmd: command,
    Tty: false,
  };
  const created = await engine.json(
    `create exec failed for container ${container}`,
    "POST",
    `/containers/${encodeURIComponent(container)}/exec`,
    create,
  );
  const id = created["Id"];
  if (typeof id !== "string")
    throw new KvorumError(
      "unavailable",
      `create exec failed for container ${container}: the response has no exec ID`,
    );
  last.id = id;
  const what = `exec failed for container ${container}`;
  const stream = await engine.request(`start ${what}`, "POST", `/exec/${id}/start`, {
    Detach: false,
    Tty: false,
  });
  const { ExitCode: exitCode, Running: running } = await engine.json(
    `inspect ${what}`,
    "GET",
    `/exec/${id}/json`,
  );
  if (running !== true) last.id = undefined;
  const output = formatCommandOutput(tail(stripFrameHeaders(stream.retained), outputMaxBytes));
  return { status: exitCodeToStatus(typeof exitCode === "number" ? exitCode : undefined), output };
}

/**
 * Calls the Engine API's exec endpoints. This class uses the health checks' HTTP client instead of
 * `docker/engine.ts` for two reasons: errors must match Consul's, and long or unfinished output
 * must be truncated instead of rejected.
 */
class ExecClient {
  readonly #web: OutboundHttpClient;
  readonly #address: EngineAddress;
  readonly #limits: Pick<HttpClientRequest, "timeoutMs"> & { readonly signal: AbortSignal };

  constructor(
    web: OutboundHttpClient,
    at: EngineAddress,
    limits: Pick<HttpClientRequest, "timeoutMs"> & { readonly signal: AbortSignal },
  ) {
    this.#web = web;
    this.#address = at;
    this.#limits = limits;
  }

  async request(
    what: string,
    method: string,
    path: string,
    body?: JsonObject,
  ): Promise<OutputTail> {
    try {
      const response = await this.#send(method, path, body);
      if (response.status >= 200 && response.status < 300) return response.body;
      throw new KvorumError(
        "unavailable",
        `status code ${response.status} ${response.body.retained.toString("utf8").trim()}`,
      );
    } catch (error) {
      throw wrapError("unavailable", what, error);
    }
  }

  #send(method: string, path: string, body?: JsonObject): Promise<HttpClientResponse> {
    const sent = body === undefined ? undefined : Buffer.from(writeJson(body));
    return this.#web.request({
      method,
      url: `${this.#address.url}${path}`,
      headers:
        sent === undefined
          ? []
          : [
              ["Content-Type", "application/json"],
              ["Content-Length", String(sent.length)],
            ],
      ...(sent === undefined ? {} : { body: sent }),
      ...(this.#address.socketPath === undefined ? {} : { socketPath: this.#address.socketPath }),
      ...this.#limits,
      keepBytes: DOCKER_STREAM_MAX_BYTES,
    });
  }

  /**
   * Reports whether a Docker exec is still running. Returns false if Docker does not know the exec,
   * which happens when its container has been removed.
   */
  async isRunning(id: string): Promise<boolean> {
    const { status, body } = await this.#send("GET", `/exec/${id}/json`);
    if (status === 404) return false;
    const state = status === 200 ? parseJson(body.retained.toString("utf8")) : undefined;
    if (!isJsonObject(state))
      throw new KvorumError("unavailable", `inspect exec ${id}: status code ${status}`);
    return state["Running"] === true;
  }

  async json(what: string, method: string, path: string, body?: JsonObject): Promise<JsonObject> {
    const { retained } = await this.request(what, method, path, body);
    const value = parseJson(retained.toString("utf8"));
    return asJsonObject(value);
  }
}

function tail(bytes: Buffer, limit: number): OutputTail {
  return { retained: bytes.subarray(Math.max(0, bytes.length - limit)), totalBytes: bytes.length };
}
