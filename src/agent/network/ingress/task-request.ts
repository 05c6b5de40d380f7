import type { Socket } from "node:net";
import { enableTcpKeepAlive } from "../../../lib/platform/index.ts";
import type { ConnectionUser, TaskConnection } from "./connection-pool.ts";
import { type HttpExchange, sendStatusResponse } from "./exchange.ts";
import { buildResponseHeaders, formatHeaders, hasBody, isChunked } from "./headers.ts";
import { type ResponseHead, type ResponseListener, ResponseParser } from "./response-parser.ts";

export type RequestOutcome =
  /** The response is complete, and the connection can carry another request. */
  | "reusable"
  /**
   * The request is over and must not be retried. The connection was closed or upgraded to a tunnel.
   */
  | "finished"
  /** The task did not accept the connection. The request's body is still unread. */
  | "unsent"
  /** The task may have received the request, but sent no valid response. */
  | "unanswered";

/** Sends a client's request over one connection, and relays the task's response. */
export class TaskRequest implements ConnectionUser, ResponseListener {
  readonly #exchange: HttpExchange;
  readonly #connection: TaskConnection;
  readonly #onOutcome: (outcome: RequestOutcome) => void;
  readonly #parser: ResponseParser;
  #head = "";
  #progress: "connecting" | "sending" | "sent" = "connecting";
  #isSettled = false;

  /** `onOutcome` is called exactly once. */
  constructor(
    exchange: HttpExchange,
    connection: TaskConnection,
    onOutcome: (outcome: RequestOutcome) => void,
  ) {
    this.#exchange = exchange;
    this.#connection = connection;
    this.#onOutcome = onOutcome;
    this.#parser = new ResponseParser(exchange.request.method ?? "", this);
  }

  /** Sends `head` and the request's body, but only once the task has accepted the connection. */
  start(head: string): void {
    this.#head = head;
    this.#connection.user = this;
    this.#exchange.response.on("close", () => this.#close("finished"));
    if (!this.#connection.socket.connecting) this.onConnect();
  }

  onConnect(): void {
    this.#connection.socket.write(this.#head, "latin1");
    this.#progress = hasBody(this.#exchange.request) ? "sending" : "sent";
    if (this.#progress === "sending") this.#sendBody();
  }

  onData(data: Buffer): void {
    // Cork the client socket, so that everything parsed from this chunk is sent with one system
    // call.
    const client = this.#exchange.request.socket;
    client.cork();
    const isValid = this.#parser.push(data);
    client.uncork();
    if (!isValid) this.#fail();
  }

  onEndOfData(): void {
    if (!this.#parser.finish()) this.#fail();
  }

  onClose(): void {
    this.#fail();
  }

  onHead(head: ResponseHead): void {
    const { response } = this.#exchange;
    try {
      response.writeHead(head.status, buildResponseHeaders(head));
    } catch {
      // `writeHead` has its own validation, which may be stricter than the parser's.
      this.#close("finished");
      sendStatusResponse(response, 502);
      return;
    }
    // A streaming response may not send its first data until much later. An empty write sends the
    // headers unchanged, whereas `flushHeaders` would encode them as UTF-8 a second time.
    if (head.contentLength === undefined) response.write("", "latin1");
  }

  onBody(chunk: Buffer): void {
    const { response } = this.#exchange;
    const { socket } = this.#connection;
    if (this.#isSettled || response.write(chunk) || socket.isPaused()) return;
    socket.pause();
    response.once("drain", () => this.#isSettled || socket.resume());
  }

  onEnd(isReusable: boolean): void {
    if (this.#isSettled) return;
    const { response, isUpgrade } = this.#exchange;
    response.end();
    if (isReusable && this.#progress === "sent" && !isUpgrade) {
      this.#connection.socket.resume();
      this.#settle("reusable");
    } else this.#close("finished");
  }

  onUpgrade(head: ResponseHead, rest: Buffer): void {
    const { request, isUpgrade } = this.#exchange;
    if (isUpgrade) {
      tunnel(request.socket, this.#connection.detach(), head, rest);
      this.#settle("finished");
    } else this.#fail();
  }

  #sendBody(): void {
    const { request } = this.#exchange;
    const { socket } = this.#connection;
    const write = isChunked(request) ? writeChunk : writeData;
    request.on("data", (data: Buffer) => {
      if (this.#isSettled || write(socket, data)) return;
      request.pause();
      socket.once("drain", () => request.resume());
    });
    request.on("end", () => {
      if (this.#isSettled) return;
      if (isChunked(request)) socket.write("0\r\n\r\n");
      this.#progress = "sent";
    });
  }

  #fail(): void {
    const { request, response } = this.#exchange;
    if (response.headersSent || request.socket.destroyed) {
      this.#close("finished");
      response.destroy();
    } else this.#close(this.#progress === "connecting" ? "unsent" : "unanswered");
  }

  #close(outcome: RequestOutcome): void {
    if (this.#isSettled) return;
    this.#connection.socket.destroy();
    this.#settle(outcome);
  }

  #settle(outcome: RequestOutcome): void {
    this.#isSettled = true;
    this.#connection.user = undefined;
    // Discard the rest of the body, so that the client can finish sending and read the response.
    if (this.#progress === "sending") this.#exchange.request.resume();
    this.#onOutcome(outcome);
  }
}

function writeData(socket: Socket, data: Buffer): boolean {
  return socket.write(data);
}

/** Writes data with chunked encoding. Returns false if the socket's buffer is full. */
function writeChunk(socket: Socket, data: Buffer): boolean {
  socket.cork();
  socket.write(`${data.length.toString(16)}\r\n`);
  socket.write(data);
  const hasCapacity = socket.write("\r\n");
  socket.uncork();
  return hasCapacity;
}

/** Passes on a task's `101 Switching Protocols` and then copies bytes in both directions. */
function tunnel(client: Socket, task: Socket, { rawHeaders }: ResponseHead, rest: Buffer): void {
  client.write(`HTTP/1.1 101 Switching Protocols\r\n${formatHeaders(rawHeaders)}\r\n`, "latin1");
  client.write(rest);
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
