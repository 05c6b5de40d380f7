import type { IncomingMessage } from "node:http";
import type { Duplex, Writable } from "node:stream";
import { createWebSocketStream } from "ws";
import type { Clock } from "../../../../lib/platform/index.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import { findHostAccessSetting, type Pod } from "../../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  createForbiddenError,
} from "../../../../model/kubernetes/schema/index.ts";
import {
  openTaskStream,
  type StreamRequest,
  type TaskStream,
} from "../../../../model/workload/index.ts";
import type { ResourceClient } from "../client.ts";
import type { KubernetesApiOptions, PodStreamName, PodStreamRequest } from "../interfaces.ts";
import type { ApiRequest } from "../request.ts";
import { createMethodNotAllowedError } from "../route.ts";
import { forwardPortChannels } from "./channel-forward.ts";
import { CHANNEL_PROTOCOLS, serveRemoteCommand } from "./command.ts";
import { PORT_FORWARD_PROTOCOL, PortForwarder } from "./port-forward.ts";
import {
  getTaskRefForPod,
  parseForwardedPorts,
  parseLogRequest,
  parseRemoteCommandRequest,
} from "./requests.ts";
import { SpdyCommand } from "./spdy-command.ts";
import {
  acceptWebSocket,
  ChannelSocket,
  chooseProtocol,
  createMessageWriter,
  upgradeRequests,
  writeToClient,
} from "./websocket.ts";

const SPDY = "SPDY/3.1";
/** kubectl tunnels SPDY through a WebSocket, whereas Go programs often use SPDY directly. */
const TUNNEL_PROTOCOL = `${SPDY}+${PORT_FORWARD_PROTOCOL}`;

interface StreamSession extends PodStreamRequest {
  readonly clock: Clock;
  readonly open: (request: StreamRequest) => Promise<TaskStream>;
}

/**
 * Starts to serve a pod's logs, exec, attach or port forwarding from a stream to its task. Logs
 * require read access, and the others what `requirePodAccess` checks.
 */
export async function servePodStream(
  { backend, clock, logger }: KubernetesApiOptions,
  { http, client, target, query }: ApiRequest,
  name: PodStreamName,
): Promise<void> {
  const pod = await client.get(target);
  if (pod.kind !== "Pod") throw createMethodNotAllowedError();
  if (name !== "log") await requirePodAccess(client, pod, name);
  const isUpgrade = upgradeRequests.has(http.req);
  const open = (request: StreamRequest) =>
    openTaskStream(backend, request, client.token).catch(explainUnusableTask);
  const session = { name, pod, query, message: http.req, clock, open };
  let running: Promise<void>;
  if (name === "log") {
    const { request, limitBytes } = parseLogRequest(session, clock.wall());
    const stream = await open(request);
    if (http.res.destroyed) return stream.close();
    http.res.once("close", () => void stream.close());
    if (!isUpgrade) http.res.writeHead(200, { "Content-Type": "text/plain" }).flushHeaders();
    running = copyLogs(stream, isUpgrade ? acceptLogSocket(session) : http.res, limitBytes);
  } else if (!isUpgrade) throw createBadRequestError("Upgrade request required");
  else running = name === "portforward" ? forwardPorts(session) : runCommand(session);
  http.respond = false;
  if (isUpgrade) http.status = 101;
  runInBackground(running, (error) =>
    logger.debug("A pod's stream ended early", { error: getErrorMessage(error) }),
  );
}

/** Throws 403 unless the caller may send input to a pod. */
export async function requirePodAccess(
  client: ResourceClient,
  { metadata: { namespace = "", name }, spec }: Pod,
  subresource: string,
): Promise<void> {
  const target = { kind: "Pod", namespace, name } as const;
  const access = findHostAccessSetting(spec) === undefined ? "write" : "host";
  if (!(await client.isAllowed(target, access)))
    throw createForbiddenError(target, `${subresource} requires ${access} access`);
}

/** Reports a missing task or an unavailable node as 400, because the pod itself exists. */
function explainUnusableTask(error: unknown): never {
  const isUnusable = error instanceof KvorumError && ["not-found", "conflict"].includes(error.code);
  throw isUnusable ? createBadRequestError(error.message) : error;
}

function acceptLogSocket({ message, clock }: StreamSession): Writable {
  const protocol = chooseProtocol(message, ["binary.k8s.io", "base64.binary.k8s.io"]);
  const encode = (data: Buffer) => [protocol.startsWith("base64") ? data.toString("base64") : data];
  return createMessageWriter(acceptWebSocket(message, protocol, clock), encode);
}

async function copyLogs(stream: TaskStream, client: Writable, limitBytes: number): Promise<void> {
  let remaining = limitBytes;
  try {
    await stream.readOutput(async (frame) => {
      if (!("data" in frame)) return;
      await writeToClient(client, frame.data.subarray(0, Math.max(0, remaining)));
      remaining -= frame.data.length;
      if (remaining <= 0) await stream.close();
    });
  } catch (error) {
    // Destroy the connection, so that the client can tell that the logs are incomplete.
    if (remaining > 0) client.destroy();
    throw error;
  } finally {
    client.end();
  }
}

/** Throws at once if the request is invalid, and otherwise resolves when the command has ended. */
function runCommand(session: StreamSession): Promise<void> {
  const { message, clock, open } = session;
  const protocol = chooseProtocol(message, CHANNEL_PROTOCOLS);
  const command = parseRemoteCommandRequest(session, protocol);
  const spdy = acceptPlainSpdy(message, protocol);
  if (spdy) return new SpdyCommand(spdy, command, () => open(command.request)).run();
  const client = new ChannelSocket(acceptWebSocket(message, protocol, clock), protocol);
  return serveRemoteCommand(client, command, open(command.request));
}

/** Throws at once if the request is invalid, and otherwise resolves when the client has left. */
function forwardPorts({ pod, query, message, clock, open }: StreamSession): Promise<void> {
  const task = getTaskRefForPod(pod);
  const connect = (port: number) => open({ ...task, action: { kind: "connect", port } });
  const spdy = acceptPlainSpdy(message, PORT_FORWARD_PROTOCOL);
  if (spdy) return new PortForwarder(spdy, connect).run();
  const protocol = chooseProtocol(message, [TUNNEL_PROTOCOL, ...CHANNEL_PROTOCOLS]);
  const ports = protocol === TUNNEL_PROTOCOL ? undefined : parseForwardedPorts(query);
  const webSocket = acceptWebSocket(message, protocol, clock);
  if (ports) return forwardPortChannels(new ChannelSocket(webSocket, protocol), ports, connect);
  const tunnel = createWebSocketStream(webSocket).on("error", () => undefined);
  webSocket.once("close", () => tunnel.destroy());
  return new PortForwarder(tunnel, connect).run();
}

/** Completes an upgrade to SPDY. Returns `undefined` if the client wants another protocol. */
function acceptPlainSpdy(message: IncomingMessage, protocol: string): Duplex | undefined {
  if (message.headers.upgrade?.toUpperCase() !== SPDY) return undefined;
  message.socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${SPDY}\r\n` +
      `X-Stream-Protocol-Version: ${protocol}\r\n\r\n`,
  );
  return message.socket;
}
