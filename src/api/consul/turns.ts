import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Clock } from "../../lib/platform/index.ts";
import { askHalfOpen, byteAhead } from "./connections.ts";
import { MAX_PIPELINED_REQUESTS } from "./limits.ts";

interface Turn {
  /** What is being answered. */
  current: ServerResponse | undefined;
  readonly waiting: { readonly response: ServerResponse; readonly run: () => void }[];
}

const withSuccessor = new WeakSet<ServerResponse>();

/** Returns whether another pipelined request is waiting behind this response. */
export function hasSuccessor(response: ServerResponse): boolean {
  return withSuccessor.has(response);
}

/**
 * One request of a connection at a time, in the order in which they came, as Go's server takes them. Node begins with a
 * pipelined request at once: a read could be answered from before the write in front of it.
 */
export class Turns {
  readonly #turns = new WeakMap<Socket, Turn>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  take(request: IncomingMessage, response: ServerResponse, run: () => void): void {
    const { socket } = request;
    const turn = this.#turnOf(socket);
    response.once("close", () => this.#over(turn, socket));
    if (turn.current !== undefined) {
      withSuccessor.add(turn.waiting.at(-1)?.response ?? turn.current);
      turn.waiting.push({ response, run });
      // Deferred, because node:http resumes the socket at the end of each request in this chunk.
      if (turn.waiting.length >= MAX_PIPELINED_REQUESTS) queueMicrotask(() => pauseIfFull(turn, socket));
    } else {
      turn.current = response;
      run();
    }
  }

  #turnOf(socket: Socket): Turn {
    const known = this.#turns.get(socket);
    if (known !== undefined) return known;
    const turn: Turn = { current: undefined, waiting: [] };
    this.#turns.set(socket, turn);
    socket.on("resume", () => pauseIfFull(turn, socket));
    socket.once("end", () => askHalfOpen(socket, this.#clock, () => (turn.current === undefined ? undefined : byteAhead(turn.current))));
    return turn;
  }

  #over(turn: Turn, socket: Socket): void {
    const next = turn.waiting.shift();
    if (turn.waiting.length === MAX_PIPELINED_REQUESTS - 1) socket.resume();
    turn.current = socket.destroyed ? undefined : next?.response;
    if (turn.current !== undefined) next?.run();
  }
}

/** node:http applies backpressure only for unsent responses, not for requests behind a slow one. */
function pauseIfFull(turn: Turn, socket: Socket): void {
  if (turn.waiting.length >= MAX_PIPELINED_REQUESTS) socket.pause();
}
