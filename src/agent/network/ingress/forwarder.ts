import {
  Agent,
  type ClientRequest,
  type IncomingMessage,
  type ServerResponse,
  STATUS_CODES,
  request as sendRequest,
} from "node:http";
import type { Socket } from "node:net";
import { type Clock, enableTcpKeepAlive } from "../../../lib/platform/index.ts";
import type { Backend, Balancer } from "../proxy/index.ts";
import {
  buildRequestHeaders,
  buildResponseHeaders,
  hasBody,
  type RequestTarget,
} from "./headers.ts";
import {
  BACKEND_IDLE_MS,
  CONNECT_TIMEOUT_MS,
  MAX_ATTEMPTS,
  MAX_HEADER_BYTES,
  MAX_IDLE_BACKEND_CONNECTIONS,
} from "./limits.ts";

const IDEMPOTENT_METHODS = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

/** A client's request and the means to respond to it. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Whether the client asked to switch protocols, for example to WebSocket. */
  readonly isUpgrade: boolean;
}

interface RoutedExchange extends Exchange {
  readonly target: RequestTarget;
  readonly balancer: Balancer;
}

/** Sends requests to tasks over pooled connections, and tracks which tasks are still responding. */
export class Forwarder implements Disposable {
  readonly #clock: Clock;
  readonly #agent = new Agent({
    keepAlive: true,
    noDelay: true,
    timeout: BACKEND_IDLE_MS,
    maxFreeSockets: MAX_IDLE_BACKEND_CONNECTIONS,
  });
  /** Number of requests in progress, by task ID. */
  readonly #active = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** IDs of the tasks that have requests in progress. Upgraded connections do not count. */
  get activeTasks(): Iterable<string> {
    return this.#active.keys();
  }

  /** Forwards a request to a task that is not in `tried`, and tries others while that is safe. */
  forward(exchange: RoutedExchange, tried?: ReadonlySet<string>, attempt = 1): void {
    const { request, response, balancer } = exchange;
    const backend = balancer.nextFor(request.socket.remoteAddress ?? "", tried);
    if (backend === undefined || attempt > MAX_ATTEMPTS) {
      sendStatus(response, attempt === 1 ? 503 : 502);
      return;
    }
    const outgoing = this.#open(exchange, backend);
    let isSent = false;
    this.#onceConnected(outgoing, () => {
      isSent = true;
      if (hasBody(request) && !exchange.isUpgrade) request.pipe(outgoing);
      else outgoing.end();
    });
    const abort = (): void => void (response.writableFinished || outgoing.destroy());
    response.on("close", abort);
    outgoing.on("response", (incoming) => relayResponse(incoming, response));
    if (exchange.isUpgrade)
      outgoing.on("upgrade", (incoming, task, head) =>
        tunnel(request.socket, incoming, task, head),
      );
    outgoing.on("error", () => {
      if (response.headersSent || request.socket.destroyed) return;
      response.off("close", abort);
      const isRepeatable = !hasBody(request) && IDEMPOTENT_METHODS.has(request.method ?? "");
      if (isSent && !isRepeatable) sendStatus(response, 502);
      // A closed pooled connection does not mean that the task has failed, so the task stays
      // eligible for the retry.
      else if (outgoing.reusedSocket) this.forward(exchange, tried, attempt + 1);
      else {
        balancer.markFailed(backend);
        this.forward(exchange, new Set([...(tried ?? []), backend.taskId]), attempt + 1);
      }
    });
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  #open({ request, target, isUpgrade }: RoutedExchange, backend: Backend): ClientRequest {
    const headers = buildRequestHeaders(request, target.authority);
    if (isUpgrade) headers.push("Connection", "Upgrade", "Upgrade", request.headers.upgrade ?? "");
    const outgoing = sendRequest({
      agent: this.#agent,
      host: backend.host,
      port: backend.port,
      method: request.method,
      path: target.path,
      headers,
      maxHeaderSize: MAX_HEADER_BYTES,
    });
    this.#count(backend.taskId, 1);
    outgoing.on("close", () => this.#count(backend.taskId, -1));
    return outgoing;
  }

  /**
   * Delays sending until the task has accepted the connection. If the task refuses, the request
   * body is still unread and can be sent to another task.
   */
  #onceConnected(outgoing: ClientRequest, send: () => void): void {
    outgoing.on("socket", (socket) => {
      if (!socket.connecting) {
        send();
        return;
      }
      const timeout = this.#clock.after(CONNECT_TIMEOUT_MS, () => socket.destroy());
      socket.once("close", () => timeout[Symbol.dispose]());
      socket.once("connect", () => {
        timeout[Symbol.dispose]();
        send();
      });
    });
  }

  #count(taskId: string, change: 1 | -1): void {
    const count = (this.#active.get(taskId) ?? 0) + change;
    if (count === 0) this.#active.delete(taskId);
    else this.#active.set(taskId, count);
  }
}

/** Sends a response of the proxy's own, such as `404 Not Found`. */
export function sendStatus(response: ServerResponse, status: number): void {
  response.writeHead(status, STATUS_CODES[status], { "Content-Type": "text/plain; charset=utf-8" });
  response.end(`${status} ${STATUS_CODES[status]}\n`);
}

function relayResponse(incoming: IncomingMessage, response: ServerResponse): void {
  try {
    response.writeHead(incoming.statusCode ?? 0, buildResponseHeaders(incoming));
  } catch {
    // Node.js can parse some responses that it cannot send, such as those with a status code below
    // 100.
    incoming.destroy();
    sendStatus(response, 502);
    return;
  }
  // Flush the headers now, because a streaming response may not send its first data until much
  // later.
  if (incoming.headers["content-length"] === undefined) response.flushHeaders();
  incoming.on("error", () => response.destroy());
  incoming.pipe(response);
}

/** Passes on a task's `101 Switching Protocols` and then copies bytes in both directions. */
function tunnel(client: Socket, { rawHeaders }: IncomingMessage, task: Socket, head: Buffer): void {
  const lines = rawHeaders.map((text, at) => (at % 2 === 0 ? `${text}: ` : `${text}\r\n`));
  client.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("")}\r\n`, "latin1");
  client.write(head);
  for (const [from, to] of [
    [client, task],
    [task, client],
  ] as const) {
    from.setTimeout(0);
    enableTcpKeepAlive(from);
    from.on("error", () => to.destroy());
    from.on("close", () => to.destroySoon());
    from.pipe(to);
  }
}
