import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from "node:http";
import { Server as SecureServer } from "node:https";
import type { Socket } from "node:net";
import { formatAddress, type HostPort, keepAlive, listenAtPath, parseAddress, type SocketAccess } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { createApp } from "./app.ts";
import { type HttpContext, httpContext } from "./context.ts";
import { MethodNotAllowedError } from "./errors.ts";
import { FastPath } from "./fast-path.ts";
import { formatHeaderLines } from "./header-value.ts";
import { CLOSE_GRACE_MS, DEFAULT_HANDSHAKE_TIMEOUT_MS, HEAD_TIMEOUT_MS, MAX_HEAD_BYTES, REQUEST_TIMEOUT_MS, TIMEOUT_CHECK_MS } from "./limits.ts";
import type { HttpOptions, HttpServer } from "./ports.ts";
import { resolve } from "./resolve.ts";
import { type HttpsOptions, rejectPlainHttp, tlsOptionsOf, useTlsOptions } from "./secure.ts";
import { writeHead } from "./send.ts";
import { OpenConnections } from "./surviving-connections.ts";
import { Turns } from "./turns.ts";
import { onClientError } from "./wire.ts";

/** Opens the HTTP API on every address. Rejects with code `unavailable` when an address is taken or not ours. */
export async function startHttp(options: HttpOptions): Promise<HttpServer> {
  const context = httpContext(options);
  const { clientLimits: limits } = context;
  const serve = requestHandler(context);
  const servers: Front[] = [];
  const open = async (server: Server | SecureServer, address: string, protocol: "http" | "https"): Promise<string> => {
    const express = expressBefore(server, context);
    const connections = new OpenConnections();
    server.on(protocol === "https" ? "secureConnection" : "connection", (socket: Socket) => connections.add(socket));
    servers.push({ server, express, connections });
    limits.watch(server);
    server.on("connection", keepAlive);
    const bound = await listen(server, address, options.config.unixSocket);
    context.routeContext.log.info(`Started ${protocol.toUpperCase()} server`, { address: bound, network: address.startsWith("unix:") ? "unix" : "tcp" });
    return bound;
  };
  try {
    const addresses: string[] = [];
    const secureAddresses: string[] = [];
    const secureServers: SecureServer[] = [];
    for (const address of options.listenAddresses) addresses.push(await open(serverOf(serve, context), address, "http"));
    for (const address of options.secure?.listenAddresses ?? []) {
      const server = secureServerOf(serve, context, options.secure);
      secureServers.push(server);
      secureAddresses.push(await open(server, address, "https"));
    }
    return {
      addresses,
      secureAddresses,
      limitClients: (settings) => limits.change(settings),
      changeCredentials: (credentials) => {
        for (const server of secureServers) usable(() => useTlsOptions(server, tlsOptionsOf(credentials)));
      },
      [Symbol.asyncDispose]: () => close(servers, options),
    };
  } catch (error) {
    await close(servers, options);
    throw error;
  }
}

interface Front {
  readonly server: Server | SecureServer;
  readonly express: FastPath;
  readonly connections: OpenConnections;
}

/** Puts the fast path before node:http: connections come to it first. */
function expressBefore(server: Server | SecureServer, context: HttpContext): FastPath {
  const comes = server instanceof SecureServer ? "secureConnection" : "connection";
  const accept = server.listeners(comes);
  server.removeAllListeners(comes);
  const express = new FastPath(context, (socket) => {
    for (const listener of accept) listener.call(server, socket);
  });
  server.on(comes, (socket: Socket) => {
    // Plain HTTP sockets already allow this. TLS sockets may only once the handshake is complete.
    socket.allowHalfOpen = true;
    if (!socket.destroyed) express.take(socket);
  });
  return express;
}

function requestHandler(context: HttpContext): (request: IncomingMessage, response: ServerResponse) => void {
  const handle = createApp(context).callback();
  const turns = new Turns(context.routeContext.platform.clock);
  return (request, response) => turns.take(request, response, () => void handle(request, response));
}

const MANNERS: ServerOptions = {
  maxHeaderSize: MAX_HEAD_BYTES,
  requireHostHeader: false, // refused above, in Go's words
  headersTimeout: HEAD_TIMEOUT_MS,
  requestTimeout: REQUEST_TIMEOUT_MS,
  keepAliveTimeout: 0, // idle connections are never closed: what lies behind them may not be able to open another
  connectionsCheckingInterval: TIMEOUT_CHECK_MS,
  noDelay: true,
};

type Serve = (request: IncomingMessage, response: ServerResponse) => void;

function serverOf(serve: Serve, context: HttpContext): Server {
  return answering(createServer(MANNERS), serve, context);
}

/** The same for those who come by TLS. Throws `config` when the credentials cannot be used. */
function secureServerOf(serve: Serve, context: HttpContext, https: HttpsOptions | undefined): SecureServer {
  assert(https !== undefined, "there is an address of HTTPS only with its options");
  const { credentials, handshakeTimeoutMs } = https;
  const handshakeTimeout = handshakeTimeoutMs > 0 ? handshakeTimeoutMs : DEFAULT_HANDSHAKE_TIMEOUT_MS;
  const options = tlsOptionsOf(credentials);
  const server = usable(() => new SecureServer({ ...MANNERS, ...options, handshakeTimeout }));
  useTlsOptions(server, options);
  rejectPlainHttp(server, context.routeContext.platform.clock, handshakeTimeout);
  server.on("tlsClientError", (error, socket) => {
    context.routeContext.log.debug("TLS handshake failed", { from: formatAddress(socket.remoteAddress, socket.remotePort), error: messageOf(error) });
    socket.destroy();
  });
  answering(server, serve, context);
  return server;
}

/** What OpenSSL says of a certificate or key is told as a fault of the configuration. */
function usable<T>(take: () => T): T {
  try {
    return take();
  } catch (error) {
    throw new KvorumError("config", `Failed to load cert/key pair: ${messageOf(error)}`, { cause: error });
  }
}

function answering<S extends Server | SecureServer>(server: S, serve: Serve, context: HttpContext): S {
  const { log } = context.routeContext;
  if (!("httpAllowHalfOpen" in server)) log.warn("This version of Node may not respond to half-closed HTTP connections");
  Object.assign(server, { httpAllowHalfOpen: true }); // not in Node's types: a client that has ended its sending side is answered
  server.on("request", serve);
  server.on("checkContinue", (request: IncomingMessage, response: ServerResponse) => {
    response.shouldKeepAlive = false; // until a route asks for the body
    serve(request, response);
  });
  server.on("checkExpectation", (request: IncomingMessage, response: ServerResponse) => {
    // Some programs send the header without a value, so that nobody waits to be asked.
    if (request.headers.expect?.trim() === "") return serve(request, response);
    response.statusCode = 417;
    writeHead(response.setHeader("Connection", "close").setHeader("Content-Length", 0), log);
    response.end();
  });
  server.on("clientError", (error, socket) => onClientError(error, socket, (method, target) => oddAnswer(method, target, context)));
  server.on("connect", (request: IncomingMessage, socket) => socket.end(oddAnswer("CONNECT", request.url ?? "", context) ?? notFound(), "latin1"));
  return server;
}

/** The answer to a method that Node's parser does not know: none of our endpoints has it. */
function oddAnswer(method: string, target: string, context: HttpContext): string | undefined {
  const resolved = resolve(target, context.table);
  if (resolved.kind === "malformed") return undefined;
  if (resolved.kind !== "endpoint") return notFound();
  const { message, allow } = new MethodNotAllowedError(method, resolved.endpoint.allow);
  const extra = formatHeaderLines(context.responseOptions.extraHeaders);
  return `HTTP/1.1 405 Method Not Allowed\r\nAllow: ${allow}\r\nVary: Accept-Encoding\r\n${extra}Content-Length: ${Buffer.byteLength(message)}\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n${message}`;
}

function notFound(): string {
  return "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n";
}

/** Gives the address as bound. */
async function listen(server: Server | SecureServer, address: string, access: SocketAccess): Promise<string> {
  try {
    const path = /^unix:\/\/(.*)$/.exec(address)?.[1];
    if (path === undefined) return await listenAt(server, parseAddress(address));
    await listenAtPath(server, path, access);
    return address;
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw new KvorumError("unavailable", `Cannot listen on ${address}: ${messageOf(error)}`, { cause: error });
  }
}

function listenAt(server: Server | SecureServer, { host, port }: HostPort): Promise<string> {
  return new Promise((done, reject) => {
    server.once("error", reject);
    server.listen({ host, port, backlog: 1024 }, () => {
      server.removeListener("error", reject);
      const bound = server.address();
      done(bound === null || typeof bound === "string" ? formatAddress(host, port) : formatAddress(bound.address, bound.port));
    });
  });
}

/** Lets what is being answered end for a moment, then cuts what is left: held answers would keep us for minutes. */
async function close(servers: readonly Front[], { platform }: HttpOptions): Promise<void> {
  await Promise.all(
    servers.map(
      ({ server, express, connections }) =>
        new Promise<void>((done) => {
          server.close(() => done());
          server.closeIdleConnections();
          express.closeIdle();
          const cut = platform.clock.after(CLOSE_GRACE_MS, () => {
            express.closeAll();
            if (!connections.hasSurvivors) return server.closeAllConnections();
            connections.destroyAllButSurvivors();
            done();
          });
          server.once("close", () => cut[Symbol.dispose]());
        }),
    ),
  );
}
