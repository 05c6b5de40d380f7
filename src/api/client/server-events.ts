import { StringDecoder } from "node:string_decoder";
import { createParser, type EventSourceMessage } from "eventsource-parser";
import { readAhead } from "./read-ahead.ts";

const NEWLINE = 0x0a;

export type ServerEvent = Readonly<EventSourceMessage>;

/** Parses server-sent events. Drops an incomplete last event. */
export async function* parseServerEvents(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<ServerEvent, void, undefined> {
  const events: ServerEvent[] = [];
  const parser = createParser({ onEvent: (event) => events.push(event) });
  const decoder = new StringDecoder();
  for await (const chunk of chunks) {
    parser.feed(decoder.write(chunk));
    yield* events.splice(0);
  }
}

/** Reports whether a chunk ends with the blank line that completes an event. */
export function endsEvent(chunk: Buffer): boolean {
  return chunk.at(-1) === NEWLINE && chunk.at(-2) === NEWLINE;
}

/**
 * Passes events on, but receives a listing at full speed. A broken listing would have to start over,
 * whereas changes can be resumed. `close` must make `events` end.
 */
export async function* readListingsAhead(
  events: AsyncGenerator<ServerEvent, void, undefined>,
  close: () => void,
): AsyncGenerator<ServerEvent, void, undefined> {
  let next = await events.next();
  async function* receivePages(stopped: AbortSignal): AsyncGenerator<Buffer> {
    stopped.addEventListener("abort", close);
    for (; !next.done && next.value.event === "list"; next = await events.next())
      yield Buffer.from(next.value.data);
  }
  try {
    while (!next.done) {
      if (next.value.event === "list") {
        for await (const page of readAhead(receivePages))
          yield { event: "list", data: page.toString() };
      } else {
        yield next.value;
        next = await events.next();
      }
    }
  } finally {
    await events.return();
  }
}
