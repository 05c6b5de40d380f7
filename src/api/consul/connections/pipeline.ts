import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Clock } from "../../../lib/platform/index.ts";
import type { ExcessConnections } from "./excess-connections.ts";
import { probeHalfOpenConnection, takeHalfOpenProbeByte } from "./half-open.ts";

/** Pipelined requests that may wait on one connection before the server stops reading from it. */
const MAX_PIPELINED_REQUESTS = 128;

interface ConnectionQueue {
  /** The response in progress. */
  current: ServerResponse | undefined;
  readonly waiting: { readonly response: ServerResponse; readonly run: () => void }[];
}

const withSuccessor = new WeakSet<ServerResponse>();

/** Returns whether another pipelined request is waiting behind this response. */
export function hasPipelinedRequest(response: ServerResponse): boolean {
  return withSuccessor.has(response);
}

/**
 * Handles the requests of each connection one at a time and in order, as Go's server does. Node
 * starts pipelined requests immediately, so a read could otherwise miss a preceding write.
 */
export class RequestSequencer {
  readonly #queues = new WeakMap<Socket, ConnectionQueue>();
  readonly #clock: Clock;
  readonly #excess: ExcessConnections;

  constructor(clock: Clock, excess: ExcessConnections) {
    this.#excess = excess;
    this.#clock = clock;
  }

  enqueue(request: IncomingMessage, response: ServerResponse, run: () => void): void {
    const { socket } = request;
    const queue = this.#getQueue(socket);
    this.#excess.markBusy(socket);
    response.once("close", () => this.#advance(queue, socket));
    if (queue.current !== undefined) {
      withSuccessor.add(queue.waiting.at(-1)?.response ?? queue.current);
      queue.waiting.push({ response, run });
      // Pause in a microtask, because node:http resumes the socket after it parses each request in
      // the current chunk.
      if (queue.waiting.length >= MAX_PIPELINED_REQUESTS)
        queueMicrotask(() => pauseIfFull(queue, socket));
    } else {
      queue.current = response;
      run();
    }
  }

  #getQueue(socket: Socket): ConnectionQueue {
    const known = this.#queues.get(socket);
    if (known !== undefined) return known;
    const queue: ConnectionQueue = { current: undefined, waiting: [] };
    this.#queues.set(socket, queue);
    socket.on("resume", () => pauseIfFull(queue, socket));
    socket.once("end", () =>
      probeHalfOpenConnection(socket, this.#clock, () =>
        queue.current === undefined ? undefined : takeHalfOpenProbeByte(queue.current),
      ),
    );
    return queue;
  }

  #advance(queue: ConnectionQueue, socket: Socket): void {
    const next = queue.waiting.shift();
    if (queue.waiting.length === MAX_PIPELINED_REQUESTS - 1) socket.resume();
    queue.current = socket.destroyed ? undefined : next?.response;
    if (queue.current !== undefined) next?.run();
    else this.#excess.markIdle(socket);
  }
}

/**
 * Pauses the socket if too many pipelined requests are queued. node:http applies backpressure only
 * for unsent responses, not for queued requests.
 */
function pauseIfFull(queue: ConnectionQueue, socket: Socket): void {
  if (queue.waiting.length >= MAX_PIPELINED_REQUESTS) socket.pause();
}
