import { createServer, type IncomingMessage, type Server, type ServerOptions } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { validateDockerHost } from "../../lib/docker-client/index.ts";
import { type Clock, keepAlive, type Platform } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { EventLog } from "./events/log.ts";
import { checkCaller, checkHost, contextOf } from "./host-access.ts";
import { CLOSE_GRACE_MS, HEAD_TIMEOUT_MS, MAX_HEAD_BYTES } from "./limits.ts";
import { listen } from "./listen.ts";
import { NodeEngine } from "./node-engine.ts";
import type { EngineApiContext } from "./own.ts";
import type { SwarmPort } from "./ports.ts";
import { isAnsweredHere, serve } from "./serve.ts";
import { targetOf } from "./target.ts";
import { headText, refuse, tunnel } from "./tunnel.ts";

export interface EngineApiOptions {
  /** Where the API is served: `unix:///PATH` or `tcp://HOST:PORT`. */
  readonly api: string;
  /** The container engine of this node, in the same form; empty: it has none. */
  readonly engine: string;
  readonly port: SwarmPort;
  readonly platform: Platform;
}

export interface EngineApi extends AsyncDisposable {
  /** As bound, the port never 0. */
  readonly address: string;
}

const SETTINGS: ServerOptions = {
  maxHeaderSize: MAX_HEAD_BYTES,
  requireHostHeader: false,
  headersTimeout: HEAD_TIMEOUT_MS,
  requestTimeout: 0, // what is built may take hours to come
  keepAliveTimeout: 0,
  noDelay: true,
};

/** Serves Docker's Engine API for this node. Rejects with `config` and `unavailable`. */
export async function openEngineApi({ api, engine: host, port, platform }: EngineApiOptions): Promise<EngineApi> {
  const logger = platform.log.logger.named("engine-api");
  const engine = host === "" || validateDockerHost(host) !== undefined ? undefined : new NodeEngine(host, platform.clock);
  const events = new EventLog(platform.clock);
  port.onEvent((event) => events.add(event));
  const context: EngineApiContext = { engine, port, platform, logger, events };
  const server = createServer(SETTINGS, (request, response) => void serve(context, request, response));
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    keepAlive(socket);
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  server.on("upgrade", (request: IncomingMessage, socket: Duplex, first: Buffer) => {
    if (engine !== undefined && !isAnsweredHere(request.method ?? "GET", targetOf(request.url ?? "/").path))
      void takeOver(context, engine, request, { socket, first });
    else serveWithoutUpgrade(server, request, { socket, first });
  });
  server.on("clientError", (error, socket) => {
    logger.debug("Cannot read a request", { error: messageOf(error) });
    if (socket.writable) socket.end("HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n400 Bad Request");
  });
  try {
    const address = await listen(server, api);
    logger.info("Serving the Engine API", { address, ...(host === "" ? {} : { engine: host }) });
    return { address, [Symbol.asyncDispose]: () => close({ server, sockets, engine, clock: platform.clock }) };
  } catch (error) {
    engine?.[Symbol.dispose]();
    throw error;
  }
}

/** Joins the client's connection with one to the engine, if the token may do that. Never rejects. */
async function takeOver(
  context: EngineApiContext,
  { address }: NodeEngine,
  request: IncomingMessage,
  client: { readonly socket: Duplex; readonly first: Buffer },
): Promise<void> {
  client.socket.on("error", (error) => context.logger.debug("Client of the engine has gone", { error: messageOf(error) }));
  try {
    await checkCaller(context, request);
    await checkHost(contextOf(context, request), request.method ?? "GET", targetOf(request.url ?? "/").path);
    if (!client.socket.destroyed) tunnel(address, request, client);
  } catch (error) {
    refuse(client.socket, error);
  }
}

/** Some clients offer another protocol with every request, and take the ordinary answer: `curl --http2`. */
function serveWithoutUpgrade(server: Server, request: IncomingMessage, { socket, first }: { readonly socket: Duplex; readonly first: Buffer }): void {
  const head = headText(request, (name, value) => (/^(upgrade|http2-settings|connection)$/i.test(name) ? undefined : value));
  socket.unshift(Buffer.concat([Buffer.from(head, "latin1"), first]));
  server.emit("connection", socket);
}

interface Closing {
  readonly server: Server;
  readonly sockets: ReadonlySet<Socket>;
  readonly engine: NodeEngine | undefined;
  readonly clock: Clock;
}

/** Lets what is being answered end for a moment, then cuts what is left: attached terminals would keep us for ever. */
async function close({ server, sockets, engine, clock }: Closing): Promise<void> {
  await new Promise<void>((done) => {
    server.close(() => done());
    server.closeIdleConnections();
    const cut = clock.after(CLOSE_GRACE_MS, () => {
      for (const socket of sockets) socket.destroy();
    });
    server.once("close", () => cut[Symbol.dispose]());
  });
  engine?.[Symbol.dispose]();
}
