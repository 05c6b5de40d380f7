import { KvorumError } from "../../../lib/util/errors.ts";

/** A malformed network message. It is dropped and counted, and is never fatal. */
export class WireError extends KvorumError {
  override readonly name: string = "WireError";
  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("bad-request", message, options);
  }
}

/** An incomplete message. For a datagram this is final; on a stream, more bytes may follow. */
export class TruncatedError extends WireError {
  /** Minimum total length needed before decoding is worth retrying. */
  readonly neededBytes: number;
  constructor(neededBytes: number) {
    super("Cannot read message: it is truncated");
    this.neededBytes = neededBytes;
  }
}
