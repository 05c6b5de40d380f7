import type { Socket } from "node:net";
import { addAbortSignal, type Writable } from "node:stream";
import { finished } from "node:stream/promises";
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import {
  dialInNamespace,
  formatFixedWidthNanoTime,
  getSystemErrorCode,
  startProcess,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { BadRequestError, getErrorMessage } from "../../../../lib/util/errors.ts";
import { asJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import type {
  ArrivingTask,
  ExecAction,
  LogLine,
  StreamAction,
  StreamFrame,
  StreamRequest,
  TaskLogOptions,
  TaskStream,
} from "../../../../model/workload/index.ts";
import { isReadOnlyAction } from "../../../../model/workload/index.ts";
import { attachToContainer, execInContainer } from "./container.ts";
import { type ContainerSource, startEngineAction } from "./engine-actions.ts";
import {
  type ContainerStreamTarget,
  forwardOutput,
  type ProcessStreamTarget,
  type StreamSession,
  type StreamTarget,
} from "./session.ts";

const NEWLINE = Buffer.from("\n");
const NEW_OUTPUT = { stdout: true, stderr: true, tail: 0, sinceMs: 0, untilMs: 0, follow: true };

const CONNECT_TIMEOUT_MS = 10_000;
const NO_ADDRESS = "The task has no address of its own, so it must declare the port";
const SHARED_NETWORK_PREFIX = "container:";

/** Provides the container and the logs of the task that a stream request targets. */
export interface TaskStreamSource extends ContainerSource {
  readonly checkMayRun?: (() => void) | undefined;
  prefetch(arriving: ArrivingTask, signal: AbortSignal): Promise<void>;
  logs(options: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly LogLine[]>;
}

/** Performs a request's action until it ends or the client disconnects. */
export async function serveTaskStream(
  request: StreamRequest,
  stream: TaskStream,
  source: TaskStreamSource,
): Promise<void> {
  try {
    if (!isReadOnlyAction(request.action)) source.checkMayRun?.();
    const session = await startSession(request, source, stream.signal);
    await stream.send([{ kind: "ready" }]);
    runInBackground(forwardInput(stream, session), () => void stream.close());
    const code = await session.run((frames) => stream.send(frames));
    await stream.send([{ kind: "exit", code }]);
  } catch (error) {
    crashOnBug(error);
    await stream.send([{ kind: "error", message: getErrorMessage(error) }]);
  }
}

async function startSession(
  { action, container }: StreamRequest,
  source: TaskStreamSource,
  signal: AbortSignal,
): Promise<StreamSession> {
  const readLogs = (options: TaskLogOptions, timestamps: boolean): StreamSession =>
    sendLogs(source.logs({ ...options, container }, signal), timestamps);
  switch (action.kind) {
    case "logs":
      return readLogs(action.options, action.timestamps);
    case "prefetch":
      await source.prefetch(action.arriving, signal);
      return { run: async () => 0 };
    case "exec": {
      const target = source.findTarget();
      return target.kind === "container"
        ? execInContainer(target, action, { clock: source.clock, signal })
        : execBesideProcess(target, action, signal);
    }
    case "attach": {
      const target = source.findTarget();
      if (action.stdin && (target.kind === "process" || target.spec.OpenStdin !== true))
        throw new BadRequestError("Cannot attach: the task does not keep standard input open");
      return target.kind === "container"
        ? attachToContainer(target, action.stdin, signal)
        : readLogs(NEW_OUTPUT, false);
    }
    case "connect":
    case "dial":
      return connectToTaskPort(source.findTarget(), action, signal);
    default:
      return startEngineAction(action, source, signal);
  }
}

async function forwardInput(stream: TaskStream, { input, resize }: StreamSession): Promise<void> {
  for (let frame = await stream.receive(); frame !== undefined; frame = await stream.receive()) {
    if (frame.kind === "resize") await resize?.(frame.columns, frame.rows);
    if (frame.kind === "end") input?.end();
    if (frame.kind === "data" && input?.writable === true) await write(input, frame.data);
  }
}

/** Ignores errors, because a program is not required to read its input. */
function write(input: Writable, data: Uint8Array): Promise<void> {
  return new Promise((resolve) => input.write(data, () => resolve()));
}

/** Runs a command with the environment, user and restrictions of a process task. */
async function execBesideProcess(
  target: ProcessStreamTarget,
  { command, stdin, tty, env: variables = [], user, directory }: ExecAction,
  signal: AbortSignal,
): Promise<StreamSession> {
  if (tty) throw new BadRequestError("A process task has no TTY; run the command without -t");
  const { env, ...context } = await target.getContext(user);
  const additions = variables.map((variable) => variable.split(/=(.*)/s, 2));
  const child = await startProcess({
    command,
    env: { ...env, ...Object.fromEntries(additions) },
    place: { ...context, workingDirectory: directory || context.workingDirectory },
    signal,
  });
  if (!stdin) child.stdin.end();
  return {
    input: child.stdin,
    async run(send) {
      await Promise.all([
        forwardOutput(child.stdout, send, (data) => [{ kind: "data", data }]),
        forwardOutput(child.stderr, send, (data) => [{ kind: "stderr", data }]),
      ]);
      return child.exitCode;
    },
  };
}

function sendLogs(batches: AsyncIterable<readonly LogLine[]>, timestamps: boolean): StreamSession {
  let isMidLine = false;
  const toFrame = ({ stream, at, text, isPartial = false }: LogLine): StreamFrame => {
    const prefix = timestamps && !isMidLine ? `${formatFixedWidthNanoTime(at)} ` : "";
    const data = Buffer.concat([Buffer.from(prefix), text, ...(isPartial ? [] : [NEWLINE])]);
    isMidLine = isPartial;
    return { kind: stream === "stdout" ? "data" : "stderr", data };
  };
  return {
    async run(send) {
      for await (const lines of batches) await send(lines.map(toFrame));
      return 0;
    },
  };
}

/** Connects to a task's TCP port. Each direction can be closed separately. */
async function connectToTaskPort(
  target: StreamTarget,
  { kind, port }: Extract<StreamAction, { readonly port: number }>,
  signal: AbortSignal,
): Promise<StreamSession> {
  if (kind === "dial" && target.kind !== "container") throw new BadRequestError(NO_ADDRESS);
  const socket =
    target.kind === "container"
      ? await dialContainer(target, port, kind === "connect", signal)
      : await dialLoopback(
          { port: target.ports.find((one) => one.TargetPort === port)?.PublishedPort ?? port },
          signal,
        );
  socket.allowHalfOpen = true;
  // Ignore the error event, because errors are reported when the socket is read.
  addAbortSignal(signal, socket).on("error", () => undefined);
  return {
    input: socket,
    async run(send) {
      await forwardOutput(socket, send, (data) => [{ kind: "data", data }]);
      await send([{ kind: "end" }]);
      await finished(socket);
      return 0;
    },
  };
}

/**
 * Connects to a port from inside the container's network namespace, so that loopback listeners are
 * reachable too. If the agent cannot enter the namespace, it connects to the container's IP
 * address.
 */
async function dialContainer(
  { engine, dockerName }: ContainerStreamTarget,
  port: number,
  usesLoopback: boolean,
  signal: AbortSignal,
): Promise<Socket> {
  const container = await inspectNetworkOwner(engine, dockerName, signal);
  if (usesLoopback && getNetworkMode(container) === "host") return dialLoopback({ port }, signal);
  const { SandboxKey, Networks } = asJsonObject(container["NetworkSettings"]);
  const host = Object.values(asJsonObject(Networks))
    .map((network) => String(asJsonObject(network)["IPAddress"] ?? ""))
    .find((address) => address !== "");
  const inside = { port, namespace: String(SandboxKey) };
  const options = { timeoutMs: CONNECT_TIMEOUT_MS, signal };
  try {
    if (usesLoopback) return await dialLoopback(inside, signal);
    if (host === undefined) throw new BadRequestError(NO_ADDRESS);
    return await dialInNamespace({ ...inside, host }, options);
  } catch (error) {
    if (isRefused(error) || host === undefined) throw error;
    return dialInNamespace({ host, port }, options);
  }
}

async function dialLoopback(
  target: { readonly port: number; readonly namespace?: string },
  signal: AbortSignal,
): Promise<Socket> {
  const dial = (host: string): Promise<Socket> =>
    dialInNamespace({ ...target, host }, { timeoutMs: CONNECT_TIMEOUT_MS, signal });
  return dial("127.0.0.1").catch((error: unknown) =>
    isRefused(error) ? dial("::1").catch(() => Promise.reject(error)) : Promise.reject(error),
  );
}

/** Inspects the container, or the sandbox whose network it shares. */
async function inspectNetworkOwner(
  engine: DockerClient,
  name: string,
  signal: AbortSignal,
): Promise<JsonObject> {
  const inspect = (id: string): Promise<JsonObject> =>
    engine.inspect(`/containers/${encodeURIComponent(id)}/json`, signal);
  const container = await inspect(name);
  const mode = getNetworkMode(container);
  return mode.startsWith(SHARED_NETWORK_PREFIX)
    ? inspect(mode.slice(SHARED_NETWORK_PREFIX.length))
    : container;
}

function getNetworkMode(container: JsonObject): string {
  return String(asJsonObject(container["HostConfig"])["NetworkMode"]);
}

function isRefused(error: unknown): boolean {
  if (getSystemErrorCode(error) === "ECONNREFUSED") return true;
  return error instanceof Error && isRefused(error.cause);
}
