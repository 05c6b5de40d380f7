import type { Socket } from "node:net";
import { Writable } from "node:stream";
import {
  type Clock,
  gzipJsonStream,
  indentJsonStream,
  type JsonStream,
  type Logger,
  sendJsonStream,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { isCancellation } from "../../../lib/util/errors.ts";

export interface SendListContext {
  readonly log: Logger;
  readonly platform: { readonly clock: Clock };
}

/** Sends the body of a large list. A failure breaks the connection and is logged. */
export async function sendListBody(
  body: JsonStream,
  response: Writable,
  { pretty, zip }: { readonly pretty: boolean; readonly zip: boolean },
  { log, platform: { clock } }: SendListContext,
): Promise<void> {
  const text = pretty ? indentJsonStream(clock, body) : body;
  try {
    await sendJsonStream(clock, zip ? gzipJsonStream(text) : text, response);
  } catch (error) {
    logListFailure(error, log);
  }
}

export function logListFailure(error: unknown, log: Logger): void {
  crashOnBug(error);
  if (isCancellation(error)) log.debug("Client left during a large response");
  else log.warn("Closed a connection during a large response", { error });
}

/**
 * Returns a stream that writes a body to a socket, in chunks (RFC 9112 §7.1) or without framing.
 * Destroying the stream before its end closes the socket.
 */
export function createBodyWriter(socket: Socket, { isChunked = true } = {}): Writable {
  const abort = (): void => void body.destroy();
  const body = new Writable({
    write(chunk: Buffer, _encoding, done) {
      // An empty chunk would end the body.
      if (chunk.length === 0) return done();
      const onWritten = (error?: Error | null): void => (error ? abort() : done());
      if (!isChunked) return void socket.write(chunk, onWritten);
      socket.cork();
      socket.write(`${chunk.length.toString(16)}\r\n`);
      socket.write(chunk);
      socket.write("\r\n", onWritten);
      socket.uncork();
    },
    final(done) {
      if (isChunked) socket.write("0\r\n\r\n");
      done();
    },
    destroy(_error, done) {
      socket.removeListener("close", abort);
      if (!this.writableFinished) socket.destroy();
      done(null);
    },
  });
  socket.once("close", abort);
  return body;
}
