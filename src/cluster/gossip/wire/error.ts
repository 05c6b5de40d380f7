import { KvorumError } from "../../../lib/util/errors.ts";

/** A malformed network message. It is dropped and counted, and is never fatal. */
export class WireError extends KvorumError {
  override readonly name: string = "WireError";
  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("bad-request", message, options);
  }
}

/**
 * Thrown when a message is incomplete. A truncated datagram is invalid, but a stream can be decoded
 * again after more bytes arrive.
 */
export class TruncatedMessageError extends WireError {
  /** The number of bytes that must be buffered in total before decoding is retried. */
  readonly neededBytes: number;
  constructor(neededBytes: number) {
    super("Cannot read message: it is truncated");
    this.neededBytes = neededBytes;
  }
}
