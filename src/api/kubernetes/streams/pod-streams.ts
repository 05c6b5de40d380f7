import type { ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { createWebSocketStream } from "ws";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { createBadRequestError } from "../../../model/kubernetes/schema/index.ts";
import {
  openTaskStream,
  type StreamRequest,
  type TaskStream,
} from "../../../model/workload/index.ts";
import type { KubernetesApiOptions, PodStreamRequest, PodStreamServer } from "../interfaces.ts";
import { CHANNEL_FORWARD_PROTOCOLS, forwardPortChannels } from "./channel-forward.ts";
import { REMOTE_COMMAND_PROTOCOLS, serveRemoteCommand } from "./command.ts";
import { PORT_FORWARD_PROTOCOL, PortForwarder } from "./port-forward.ts";
import {
  getTaskRefForPod,
  parseForwardedPorts,
  parseLogRequest,
  parseRemoteCommandRequest,
} from "./requests.ts";
import { SPDY_COMMAND_PROTOCOL, SpdyCommand } from "./spdy-command.ts";
import {
  acceptWebSocket,
  type HttpUpgradeRequest,
  listOfferedProtocols,
  writeToClient,
} from "./websocket.ts";

const SPDY = "SPDY/3.1";

type Options = Pick<KubernetesApiOptions, "backend" | "clock" | "logger">;

/** Serves pod logs, exec, attach and port forwarding by opening a stream to the pod's task. */
export class TaskBackedPodStreamServer implements PodStreamServer {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  async serve(podRequest: PodStreamRequest, response: ServerResponse): Promise<void> {
    if (podRequest.name !== "log") throw createBadRequestError("Upgrade request required");
    const { request, limitBytes } = parseLogRequest(podRequest, this.#options.clock.wall());
    const stream = await this.#open(request, podRequest);
    if (response.destroyed) return stream.close();
    response.once("close", () => void stream.close());
    response.writeHead(200, { "Content-Type": "text/plain" }).flushHeaders();
    let remaining = limitBytes;
    try {
      await stream.readOutput(async (frame) => {
        if (!("data" in frame)) return;
        await writeToClient(response, frame.data.subarray(0, Math.max(0, remaining)));
        remaining -= frame.data.length;
        if (remaining <= 0) await stream.close();
      });
    } catch (error) {
      // Destroy the connection, so that the client can tell that the logs are incomplete.
      if (remaining > 0) response.destroy();
      this.#logFailure(error);
    }
    response.end();
  }

  async upgrade(podRequest: PodStreamRequest, socket: Duplex, head: Buffer): Promise<void> {
    const upgrade = { message: podRequest.message, socket, head };
    if (podRequest.name === "log")
      throw createBadRequestError("logs are served without a protocol upgrade");
    if (podRequest.name === "portforward") return this.#forwardPorts(podRequest, upgrade);
    const command = parseRemoteCommandRequest(podRequest);
    const open = (): Promise<TaskStream> => this.#open(command.request, podRequest);
    if (acceptPlainSpdy(upgrade, SPDY_COMMAND_PROTOCOL)) {
      const session = new SpdyCommand(socket, command, open);
      return runInBackground(session.run(), (error) => this.#logFailure(error));
    }
    const webSocket = acceptWebSocket(upgrade, REMOTE_COMMAND_PROTOCOLS, this.#options.clock);
    if (webSocket !== undefined) await serveRemoteCommand(webSocket, command, open());
  }

  #forwardPorts(podRequest: PodStreamRequest, upgrade: HttpUpgradeRequest): void {
    const task = getTaskRefForPod(podRequest.pod);
    const connect = (port: number): Promise<TaskStream> =>
      this.#open({ ...task, action: { kind: "connect", port } }, podRequest);
    const logFailure = (error: unknown): void => this.#logFailure(error);
    if (listOfferedProtocols(upgrade).some((name) => CHANNEL_FORWARD_PROTOCOLS.includes(name))) {
      const ports = parseForwardedPorts(podRequest.query);
      const webSocket = acceptWebSocket(upgrade, CHANNEL_FORWARD_PROTOCOLS, this.#options.clock);
      if (webSocket !== undefined)
        runInBackground(forwardPortChannels(webSocket, ports, connect), logFailure);
      return;
    }
    const client = this.#acceptSpdy(upgrade);
    if (client !== undefined) runInBackground(new PortForwarder(client, connect).run(), logFailure);
  }

  /** kubectl tunnels SPDY through a WebSocket, whereas Go programs often use SPDY directly. */
  #acceptSpdy(upgrade: HttpUpgradeRequest): Duplex | undefined {
    if (acceptPlainSpdy(upgrade, PORT_FORWARD_PROTOCOL)) return upgrade.socket;
    const protocols = [`${SPDY}+${PORT_FORWARD_PROTOCOL}`];
    const webSocket = acceptWebSocket(upgrade, protocols, this.#options.clock);
    if (webSocket === undefined) return undefined;
    const client = createWebSocketStream(webSocket).on("error", () => undefined);
    webSocket.once("close", () => client.destroy());
    return client;
  }

  async #open(request: StreamRequest, { token }: PodStreamRequest): Promise<TaskStream> {
    try {
      return await openTaskStream(this.#options.backend, request, token);
    } catch (error) {
      // Report a missing task or an unavailable node as 400. The pod itself exists, and neither
      // case is an internal error.
      const isUnusable =
        error instanceof KvorumError && (error.code === "not-found" || error.code === "conflict");
      throw isUnusable ? createBadRequestError(error.message) : error;
    }
  }

  #logFailure(error: unknown): void {
    this.#options.logger.debug("A pod's stream ended early", { error: getErrorMessage(error) });
  }
}

/** Completes an upgrade to SPDY. Returns false if the client has asked for another protocol. */
function acceptPlainSpdy({ message, socket, head }: HttpUpgradeRequest, protocol: string): boolean {
  if (message.headers.upgrade?.toUpperCase() !== SPDY) return false;
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${SPDY}\r\n` +
      `X-Stream-Protocol-Version: ${protocol}\r\n\r\n`,
  );
  socket.unshift(head);
  return true;
}
