import type { IncomingMessage } from "node:http";
import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { JsonSyntaxError, parseJson } from "../../lib/util/json-parse.ts";
import { MAX_BODY_BYTES } from "./limits.ts";

/** Reads a whole body. Rejects with `too-large`. */
export async function bytesOf(request: IncomingMessage): Promise<Buffer> {
  const body = new ByteCollector();
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    // what is left is read and thrown away, so that the client sees the answer
    if (size <= MAX_BODY_BYTES) body.add(chunk);
  }
  if (size > MAX_BODY_BYTES) throw new KvorumError("too-large", `The request has a body of ${size} bytes; at most ${MAX_BODY_BYTES} are taken`);
  return body.take();
}

/** The first value in a body, as Go's decoder reads it; `undefined`: there is none. Throws `bad-request`. */
export function jsonIn(bytes: Buffer): JsonValue | undefined {
  const text = bytes.toString("utf8");
  if (text.trim() === "") return undefined;
  try {
    return parseJson(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new KvorumError("bad-request", error.message);
    throw error;
  }
}
