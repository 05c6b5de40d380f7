import { addAbortSignal, type Duplex } from "node:stream";
import {
  type DockerClient,
  DockerFrameReader,
  type DockerRequest,
} from "../../../../lib/docker-client/index.ts";
import { type Clock, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { ContainerSpec, ExecAction, StreamFrame } from "../../../../model/workload/index.ts";
import { parseContainerState } from "../docker/container-state.ts";
import { type ContainerStreamTarget, forwardOutput, type StreamSession } from "./session.ts";

/** The engine may close the output before it has recorded the exit code. */
const EXIT_POLL_MS = 50;

/** Runs a command in a container. The engine cannot kill it, so an abort only closes its input. */
export async function execInContainer(
  target: ContainerStreamTarget,
  action: ExecAction,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<StreamSession> {
  const { engine } = target;
  const { stdin, tty } = action;
  const path = await createExec(target, action, signal);
  const connection = await hijack(engine, { path: `${path}/start`, body: { Tty: tty } }, signal);
  return {
    input: stdin ? connection : undefined,
    ...(tty && { resize: createResizer(engine, path) }),
    async run(send) {
      await forwardOutput(connection, send, createDecoder(tty));
      for (;;) {
        const { Running, ExitCode } = await engine.inspect(`${path}/json`, signal);
        if (Running !== true && typeof ExitCode === "number") return ExitCode;
        await sleepUnlessAborted(clock, EXIT_POLL_MS, signal);
      }
    },
  };
}

/** Creates a command in a container without starting it, and returns its path in the engine's API. */
export async function createExec(
  { engine, dockerName }: ContainerStreamTarget,
  { command, stdin, tty, env = [], user = "", directory = "" }: Omit<ExecAction, "kind">,
  signal: AbortSignal,
): Promise<string> {
  const created = await engine.object({
    method: "POST",
    path: `/containers/${encodeURIComponent(dockerName)}/exec`,
    body: {
      Cmd: [...command],
      Env: [...env],
      User: user,
      WorkingDir: directory,
      Tty: tty,
      AttachStdin: stdin,
      AttachStdout: true,
      AttachStderr: true,
    },
    signal,
  });
  return `/exec/${String(created["Id"])}`;
}

/**
 * Attaches to a container's main process. The exit code is 0 if the container keeps running.
 * Rejects with code `bad-request` if the container has exited.
 */
export async function attachToContainer(
  { engine, dockerName, spec }: ContainerStreamTarget & { readonly spec: ContainerSpec },
  stdin: boolean,
  signal: AbortSignal,
): Promise<StreamSession> {
  const path = `/containers/${encodeURIComponent(dockerName)}`;
  const tty = spec.TTY === true;
  const query = `stream=1&stdout=1&stderr=1&stdin=${Number(stdin)}`;
  const connection = await hijack(engine, { path: `${path}/attach?${query}` }, signal);
  // The engine accepts an attachment to an exited container, and waits for its next start.
  const state = parseContainerState(await engine.inspect(`${path}/json`, signal));
  if (state.started && !state.running) {
    connection.destroy();
    throw new BadRequestError("Cannot attach: the container has exited");
  }
  return {
    input: stdin ? connection : undefined,
    ...(tty && { resize: createResizer(engine, path) }),
    async run(send) {
      await forwardOutput(connection, send, createDecoder(tty));
      // The container may have been removed already.
      const container = await engine.inspect(`${path}/json`, signal).catch(() => undefined);
      return container === undefined ? 0 : (parseContainerState(container).info.exitCode ?? 0);
    },
  };
}

async function hijack(
  engine: DockerClient,
  request: Pick<DockerRequest, "path" | "body">,
  signal: AbortSignal,
): Promise<Duplex> {
  const { connection, first } = await engine.hijack({ ...request, method: "POST", signal });
  if (first.length > 0) connection.unshift(first);
  // Ignore the error event, because errors are reported when the stream is read.
  return addAbortSignal(signal, connection).on("error", () => undefined);
}

function createResizer(engine: DockerClient, path: string): NonNullable<StreamSession["resize"]> {
  return async (columns, rows) => {
    // The status is ignored, because the process may have exited.
    await engine.call({ method: "POST", path: `${path}/resize?w=${columns}&h=${rows}` });
  };
}

/** The engine multiplexes standard output and standard error unless there is a terminal. */
function createDecoder(tty: boolean): (data: Buffer) => readonly StreamFrame[] {
  if (tty) return (data) => [{ kind: "data", data }];
  const reader = new DockerFrameReader();
  return (chunk) =>
    reader
      .take(chunk)
      .map(({ stream, payload }) => ({ kind: stream === 1 ? "data" : "stderr", data: payload }));
}
