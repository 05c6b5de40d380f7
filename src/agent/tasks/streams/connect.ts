import type { Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { finished } from "node:stream/promises";
import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { dialInNamespace, getSystemErrorCode } from "../../../lib/platform/index.ts";
import { asJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import {
  type ContainerStreamTarget,
  forwardOutput,
  type StreamSession,
  type StreamTarget,
} from "./session.ts";

const CONNECT_TIMEOUT_MS = 10_000;
const SHARED_NETWORK_PREFIX = "container:";

/** Connects to a task's TCP port. Each direction can be closed separately. */
export async function connectToTaskPort(
  target: StreamTarget,
  port: number,
  signal: AbortSignal,
): Promise<StreamSession> {
  const socket =
    target.kind === "container"
      ? await dialContainer(target, port, signal)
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
  signal: AbortSignal,
): Promise<Socket> {
  const container = await inspectNetworkOwner(engine, dockerName, signal);
  if (getNetworkMode(container) === "host") return dialLoopback({ port }, signal);
  const { SandboxKey, Networks } = asJsonObject(container["NetworkSettings"]);
  try {
    return await dialLoopback({ port, namespace: String(SandboxKey) }, signal);
  } catch (error) {
    const host = Object.values(asJsonObject(Networks))
      .map((network) => asJsonObject(network)["IPAddress"])
      .find((address) => address !== "");
    if (isRefused(error) || typeof host !== "string") throw error;
    return dialInNamespace({ host, port }, { timeoutMs: CONNECT_TIMEOUT_MS, signal });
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
    engine.object({ method: "GET", path: `/containers/${encodeURIComponent(id)}/json`, signal });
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
