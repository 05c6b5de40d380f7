import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Clock } from "../../lib/platform/index.ts";
import { HALF_OPEN_ASKS_MS } from "./limits.ts";

/** How the head of every answer begins, whatever comes of it. */
const BEGINNING = "HTTP/1";
/** Letters that went ahead of an answer of node:http. */
const said = new WeakMap<ServerResponse, number>();

/**
 * Finds out whether a client that has ended its sending side still listens, as programs do that only have nothing more to say (RFC 9293 §3.6), or has gone. TCP
 * tells the two apart by what comes back for data. So `next` gives a byte of the answer that is to come, for as long as it does not: who listens has it a
 * little early; when the client has gone, the socket closes.
 */
export function askHalfOpen(socket: Socket, clock: Clock, next: () => string | undefined): void {
  let waiting: Disposable | undefined;
  const ask = (at: number): void => {
    const ms = HALF_OPEN_ASKS_MS[at];
    if (ms === undefined) return;
    waiting = clock.after(ms, () => {
      const byte = socket.destroyed ? undefined : next();
      if (byte === undefined) return;
      socket.write(byte);
      ask(at + 1);
    });
  };
  ask(0);
  socket.once("close", () => waiting?.[Symbol.dispose]());
}

/** The letter of a head that comes behind the first `count`. */
export function letterOfHead(count: number): string | undefined {
  return BEGINNING[count];
}

/** Says that the head of this answer will leave out what went ahead of it. */
export function leavesOut(response: ServerResponse): void {
  said.set(response, 0);
}

/** The next byte of an answer that node:http sends: of its head, or a zero in front of the size of its next chunk (RFC 9112 §7.1). */
export function byteAhead(response: ServerResponse): string | undefined {
  if (response.writableEnded) return undefined;
  if (response.headersSent) return response.chunkedEncoding ? "0" : undefined;
  const count = said.get(response);
  if (count !== undefined) said.set(response, count + 1);
  return count === undefined ? undefined : letterOfHead(count);
}

/** How many letters of its head went ahead of an answer. */
export function saidAhead(response: ServerResponse): number {
  return said.get(response) ?? 0;
}
