import { readAhead } from "./read-ahead.ts";

const NEWLINE = 0x0a;

/** The fields of a server-sent event, such as `event`, `id` and `data`. */
export type ServerEvent = ReadonlyMap<string, string>;

/** Parses server-sent events whose data is one line. Drops an incomplete last event. */
export async function* parseServerEvents(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<ServerEvent, void, undefined> {
  let fields = new Map<string, string>();
  const partialLine: Buffer[] = [];
  for await (let chunk of chunks) {
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE)) {
      const line = Buffer.concat([...partialLine.splice(0), chunk.subarray(0, end)]).toString();
      chunk = chunk.subarray(end + 1);
      const colon = line.indexOf(":");
      if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1).trim());
      if (line.trim() !== "") continue;
      if (fields.has("data")) yield fields;
      fields = new Map();
    }
    partialLine.push(chunk);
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
    for (; !next.done && next.value.get("event") === "list"; next = await events.next())
      yield Buffer.from(next.value.get("data") ?? "");
  }
  try {
    while (!next.done) {
      if (next.value.get("event") === "list") {
        for await (const page of readAhead(receivePages))
          yield new Map(Object.entries({ event: "list", data: page.toString() }));
      } else {
        yield next.value;
        next = await events.next();
      }
    }
  } finally {
    await events.return();
  }
}
