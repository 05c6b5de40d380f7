import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type Clock, isChunked } from "../../../lib/platform/index.ts";

/**
 * Delays between successive probes of a half-closed connection. Detecting a disconnect takes two
 * probes: the first triggers a reset, and the second fails once that reset has arrived.
 */
const HALF_OPEN_PROBE_DELAYS_MS = [20, 10, 100, 1_000, 10_000, 60_000] as const;
/** The prefix shared by every response, whatever its status. */
const STATUS_LINE_PREFIX = "HTTP/1";
/** The number of status line bytes already sent as probes, per node:http response. */
const probedBytes = new WeakMap<ServerResponse, number>();

/**
 * Detects whether a half-closed client is still reading (RFC 9293 §3.6) or has disconnected. TCP
 * reveals a disconnect only when data is sent, so each probe sends one byte of the pending response
 * early. The `next` callback supplies that byte. If the client has disconnected, the socket closes.
 */
export function probeHalfOpenConnection(
  socket: Socket,
  clock: Clock,
  next: () => string | undefined,
): Disposable {
  let waiting: Disposable | undefined;
  const scheduleProbe = (at: number): void => {
    const ms = HALF_OPEN_PROBE_DELAYS_MS[at];
    if (ms === undefined) return;
    waiting = clock.after(ms, () => {
      const byte = socket.writable ? next() : undefined;
      if (byte === undefined) return;
      socket.write(byte);
      scheduleProbe(at + 1);
    });
  };
  scheduleProbe(0);
  return { [Symbol.dispose]: () => waiting?.[Symbol.dispose]() };
}

/** Returns the status line byte at offset `count`, or `undefined` past the common prefix. */
export function getStatusLineByte(count: number): string | undefined {
  return STATUS_LINE_PREFIX[count];
}

/**
 * Enables half-open connection probes for this response. Probes send the first bytes of the status
 * line early, so the caller must omit those bytes when it writes the headers.
 */
export function enableHalfOpenProbes(response: ServerResponse): void {
  probedBytes.set(response, 0);
}

/**
 * Returns the next probe byte for a node:http response: a byte of the status line, or a leading
 * zero of the next chunk size (RFC 9112 §7.1).
 */
export function takeHalfOpenProbeByte(response: ServerResponse): string | undefined {
  if (response.writableEnded) return undefined;
  if (response.headersSent) return isChunked(response) ? "0" : undefined;
  const count = probedBytes.get(response);
  if (count !== undefined) probedBytes.set(response, count + 1);
  return count === undefined ? undefined : getStatusLineByte(count);
}

/** Returns how many bytes of the status line were already sent as probes. */
export function countSentProbeBytes(response: ServerResponse): number {
  return probedBytes.get(response) ?? 0;
}
