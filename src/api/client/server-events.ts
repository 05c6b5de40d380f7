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
