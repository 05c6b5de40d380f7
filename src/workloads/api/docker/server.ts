import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerOptions } from "node:http";
import type { ListenOptions, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { validateDockerHost } from "../../../lib/docker-client/index.ts";
import {
  ApiWriteQueue,
  type Clock,
  enableTcpKeepAlive,
  formatAddress,
  listenOnUnixSocket,
  type Platform,
  selectUpgrades,
} from "../../../lib/platform/index.ts";
import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import { EventLog } from "./events/log.ts";
import {
  authorizeEngineCaller,
  authorizeHostAccess,
  closeWhenDenied,
  withRequestToken,
} from "./host-access.ts";
import type { EngineApiContext } from "./info.ts";
import type { SwarmNodeApi } from "./interfaces.ts";
import { MAX_REQUEST_HEADER_BYTES, READ_HEADER_TIMEOUT_MS } from "./limits.ts";
import { LocalDockerEngine } from "./node-engine.ts";
import { isHandledByAgent, serveEngineRequest } from "./serve.ts";
import { parseEngineRequestTarget } from "./target.ts";
import { rejectUpgrade, tunnelToEngine } from "./tunnel.ts";

/** Grace period for in-flight requests at shutdown. */
const SHUTDOWN_GRACE_PERIOD_MS = 1_000;

export interface EngineApiOptions {
  /** Where the API is served: `unix:///PATH` or `tcp://HOST:PORT`. */
  readonly api: string;
  /**
   * The local container engine's address as `unix:///PATH` or `tcp://HOST:PORT`, or empty if there
   * is no engine.
   */
  readonly engine: string;
  readonly port: SwarmNodeApi;
  readonly platform: Platform;
}

export interface EngineApiServer extends AsyncDisposable {
  /** The bound address, with the actual port. */
  readonly address: string;
}

const SETTINGS: ServerOptions = {
  maxHeaderSize: MAX_REQUEST_HEADER_BYTES,
  requireHostHeader: false,
  headersTimeout: READ_HEADER_TIMEOUT_MS,
  requestTimeout: 0, // Uploading a build context can take hours.
  keepAliveTimeout: 0,
  noDelay: true,
};

/**
 * Starts the Docker Engine API server. Rejects with code `config` or `unavailable` if it cannot
 * listen.
 */
export async function startEngineApiServer({
  api,
  engine: host,
  port,
  platform,
}: EngineApiOptions): Promise<EngineApiServer> {
  const logger = platform.log.logger.named("engine-api");
  const engine =
    host === "" || validateDockerHost(host) !== undefined
      ? undefined
      : new LocalDockerEngine(host, platform);
  const events = new EventLog(platform.clock);
  port.onEvent((event) => events.add(event));
  const writes = new ApiWriteQueue(platform.clock);
  const context: EngineApiContext = { engine, port, platform, logger, events, writes };
  // Clients such as `curl --http2` offer an upgrade with every request.
  const isForEngine = ({ method = "GET", url = "/" }: IncomingMessage): boolean =>
    engine !== undefined && !isHandledByAgent(method, parseEngineRequestTarget(url).path);
  const server = createServer(
    { ...SETTINGS, IncomingMessage: selectUpgrades(isForEngine) },
    (request, response) => void serveEngineRequest(context, request, response),
  );
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    enableTcpKeepAlive(socket);
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  server.on("upgrade", (request: IncomingMessage, socket: Duplex, first: Buffer) => {
    if (engine !== undefined) void handleUpgrade(context, engine, request, { socket, first });
  });
  server.on("clientError", (error, socket) => {
    logger.debug("Failed to parse request", { error });
    if (socket.writable)
      socket.end(
        "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n400 Bad Request",
      );
  });
  try {
    const address = await listenOnAddress(server, api);
    logger.info("Serving the Engine API", { address, ...(host === "" ? {} : { engine: host }) });
    return {
      address,
      [Symbol.asyncDispose]: () => close({ server, sockets, engine, clock: platform.clock }),
    };
  } catch (error) {
    engine?.[Symbol.dispose]();
    throw error;
  }
}

/** Authorizes an upgrade request and tunnels the connection to the engine. Never rejects. */
async function handleUpgrade(
  context: EngineApiContext,
  { address }: LocalDockerEngine,
  request: IncomingMessage,
  client: { readonly socket: Duplex; readonly first: Buffer },
): Promise<void> {
  client.socket.on("error", (error) =>
    context.logger.debug("Engine API client disconnected", { error }),
  );
  try {
    await authorizeEngineCaller(context, request);
    const { path } = parseEngineRequestTarget(request.url ?? "/");
    const requester = withRequestToken(context, request);
    const checkAccess = () => authorizeHostAccess(requester, request.method ?? "GET", path);
    await checkAccess();
    closeWhenDenied(context, { request, stream: client.socket }, checkAccess);
    if (!client.socket.destroyed) tunnelToEngine(address, request, client);
  } catch (error) {
    rejectUpgrade(client.socket, error);
  }
}

interface CloseOptions {
  readonly server: Server;
  readonly sockets: ReadonlySet<Socket>;
  readonly engine: LocalDockerEngine | undefined;
  readonly clock: Clock;
}

/**
 * Closes the server. Connections are destroyed after a grace period, because attached terminals
 * could otherwise block shutdown forever.
 */
async function close({ server, sockets, engine, clock }: CloseOptions): Promise<void> {
  await new Promise<void>((done) => {
    server.close(() => done());
    server.closeIdleConnections();
    const graceTimer = clock.after(SHUTDOWN_GRACE_PERIOD_MS, () => {
      for (const socket of sockets) socket.destroy();
    });
    server.once("close", () => graceTimer[Symbol.dispose]());
  });
  engine?.[Symbol.dispose]();
}

/**
 * Listens on `unix:///PATH` or `tcp://HOST:PORT` and returns the bound address. Rejects with code
 * `unavailable` on failure.
 */
async function listenOnAddress(server: Server, address: string): Promise<string> {
  const path = /^unix:\/\/(.+)$/.exec(address)?.[1];
  try {
    if (path === undefined) return await open(server, parseTcpAddress(address));
    await listenOnUnixSocket(server, path);
    return address;
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw wrapError("unavailable", `Cannot listen on ${address}`, error);
  }
}

function parseTcpAddress(address: string): ListenOptions {
  const [, host = "", port = ""] = /^tcp:\/\/(.*):(\d+)\/?$/.exec(address) ?? [];
  if (port === "")
    throw new KvorumError(
      "config",
      `Cannot listen on ${address}: it is neither unix:///PATH nor tcp://HOST:PORT`,
    );
  return { host: host.replace(/^\[|\]$/g, "") || "0.0.0.0", port: Number(port) };
}

async function open(server: Server, options: ListenOptions): Promise<string> {
  await once(server.listen(options), "listening");
  const bound = server.address();
  if (bound === null || typeof bound === "string") return "";
  return `tcp://${formatAddress(bound.address, bound.port)}`;
}
