import type { Readable } from "node:stream";
import { ByteCollector } from "../../util/byte-collector.ts";
import { formatMebibytes } from "../../util/byte-size.ts";
import { KvorumError } from "../../util/errors.ts";
import { waitForTimeSlice } from "../event-loop/time-slicer.ts";
import { MAX_BUFFERED_BODY_BYTES, SMALL_BODY_BYTES } from "../limits.ts";
import { realClock } from "../time/clock.ts";
import { FairQueue } from "./fair-queue.ts";

/** Bytes of large request bodies that all HTTP listeners of the process are buffering. */
let bufferedBytes = 0;
const arrivedBodies = new FairQueue("bodies", realClock);

export interface BodyLimit {
  /** As in `QueuedRequest`. */
  readonly caller: string;
  readonly maxBytes: number;
  /** Creates the error for a body that has reached `bytes`, which exceeds `maxBytes`. */
  readonly tooLarge: (bytes: number) => Error;
}

/** Returns whether a body is large enough to be parsed in the input queue. */
export function isLargeBody(body: Uint8Array): boolean {
  return body.length > SMALL_BODY_BYTES;
}

/**
 * Reads a request body into one buffer. Rejects with code `too-many-requests` if the process is
 * buffering too many large bodies, and `bad-request` if the connection ends. After a rejection, the
 * rest of the body is discarded as it arrives.
 *
 * A large body waits for the shared time slice, because the caller processes it next. Many
 * bodies that arrive together therefore do not add up to a stall.
 */
export function readBoundedBody(
  request: Readable,
  { caller, maxBytes, tooLarge }: BodyLimit,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const body = new ByteCollector();
    let chargedBytes = 0;
    const release = (): Buffer => {
      bufferedBytes -= chargedBytes;
      chargedBytes = 0;
      return body.take();
    };
    const fail = (error: Error): void => {
      request.off("data", add).off("end", end).off("close", abort);
      release();
      reject(error);
    };
    const abort = (cause?: unknown): void =>
      fail(
        new KvorumError("bad-request", "Cannot read the request: the connection ended", { cause }),
      );
    const add = (chunk: Buffer): void => {
      const size = body.size + chunk.length;
      if (size > maxBytes) return fail(tooLarge(size));
      body.add(chunk);
      if (size <= SMALL_BODY_BYTES) return;
      bufferedBytes += size - chargedBytes;
      chargedBytes = size;
      // Only other bodies count, so that a configured limit above the total still works.
      if (bufferedBytes - size > MAX_BUFFERED_BODY_BYTES) fail(createTooManyBodiesError());
    };
    const end = (): void => {
      request.off("close", abort);
      if (chargedBytes === 0) return resolve(release());
      const turn = arrivedBodies.run({ caller }, () => waitForTimeSlice(realClock));
      void turn.then(() => resolve(release()));
    };
    if (request.readableEnded) end();
    else if (request.destroyed) abort();
    else request.on("data", add).on("end", end).on("close", abort).on("error", abort);
  });
}

function createTooManyBodiesError(): KvorumError {
  const limit = formatMebibytes(MAX_BUFFERED_BODY_BYTES);
  return new KvorumError(
    "too-many-requests",
    `Too many large requests at once: the agent buffers at most ${limit} of request bodies. Try again`,
  );
}
