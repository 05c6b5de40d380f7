import { Socket } from "node:net";
import type { Logger } from "../interfaces.ts";

/**
 * Receives data, which is valid only until the callback returns. Returning false pauses reading.
 */
export type ReadCallback = (bytes: Buffer) => boolean;

/** The private symbols under which Node stores a socket's `onread` option. */
interface OnreadSymbols {
  readonly buffer: symbol;
  readonly callback: symbol;
}

/** Maximum size of one socket read, equal to libuv's suggested buffer size. */
const SHARED_READ_BUFFER_BYTES = 64 * 1024;
const SHARED = Buffer.allocUnsafeSlow(SHARED_READ_BUFFER_BYTES);
let known: OnreadSymbols | "none" | undefined;
let hasWarned = false;

/**
 * Makes an open socket read into a buffer that all sockets share, and passes the data
 * synchronously to `onRead`. This emulates the `onread` option, which Node supports only when a
 * socket is constructed. Returns false, leaving the socket unchanged, if the Node version or socket
 * type is not supported.
 */
export function enableSharedReadBuffer(
  socket: Socket,
  onRead: ReadCallback,
  log?: Logger,
): boolean {
  if (!(socket instanceof Socket)) return false;
  const onread = findOnreadSymbols();
  const { _handle: handle } = socket as {
    readonly _handle?: { useUserBuffer?: (buffer: Uint8Array) => void } | null;
  };
  const fields = socket as unknown as Record<symbol, unknown>;
  if (handle === null) return false;
  if (
    onread === undefined ||
    fields[onread.buffer] !== null ||
    typeof handle?.useUserBuffer !== "function"
  ) {
    if (!hasWarned)
      log?.warn(
        "Cannot share a read buffer between connections on this version of Node; HTTP requests will use more CPU time",
      );
    hasWarned ||= log !== undefined;
    return false;
  }
  handle.useUserBuffer(SHARED);
  fields[onread.buffer] = SHARED;
  fields[onread.callback] = (length: number): boolean => onRead(SHARED.subarray(0, length));
  return true;
}

/** Discovers the symbols by inspecting a socket constructed with `onread`. */
function findOnreadSymbols(): OnreadSymbols | undefined {
  if (known === undefined) {
    const callback = (): boolean => true;
    const sample = new Socket({ onread: { buffer: SHARED, callback } } as ConstructorParameters<
      typeof Socket
    >[0]);
    const fields = sample as unknown as Record<symbol, unknown>;
    const names = Object.getOwnPropertySymbols(sample);
    const ofBuffer = names.filter((name) => fields[name] === SHARED);
    const ofCallback = names.filter((name) => fields[name] === callback);
    const [buffer] = ofBuffer;
    const [call] = ofCallback;
    known =
      buffer === undefined || call === undefined || ofBuffer.length + ofCallback.length !== 2
        ? "none"
        : { buffer, callback: call };
    sample.destroy();
  }
  return known === "none" ? undefined : known;
}
